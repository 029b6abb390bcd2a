%% Compile-time stub: the callbacks that RabbitMQ uses in a decorator that is active for no queue.
-module(rabbit_queue_decorator).

-callback active_for(Queue :: term()) -> boolean().
