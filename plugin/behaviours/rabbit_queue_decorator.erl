%% What RabbitMQ calls in a queue decorator that is active for no queue. Only for the compiler.
-module(rabbit_queue_decorator).

-callback active_for(Queue :: term()) -> boolean().
