<?php
// Symfony Messenger, whose classic delay queues expire and feed a quorum queue. See delays_test.cpp.

require 'Symfony/Component/Messenger/autoload.php';
require_once 'Symfony/Component/Messenger/Bridge/Amqp/autoload.php';

use Symfony\Component\Messenger;
use Symfony\Component\Messenger\Bridge\Amqp\Transport;

[, $mode, $port, $vhost] = $argv;
$arguments = array_slice($argv, 4);
$transport = new Transport\AmqpTransport(Transport\Connection::fromDsn(
    "amqp://guest:guest@127.0.0.1:$port/$vhost/messages",
    ['confirm_timeout' => 60, 'auto_setup' => false, 'queues' => ['messages' => ['arguments' => ['x-queue-type' => 'quorum']]]]));

if ($mode === 'declare') {
    $transport->setup();
} elseif ($mode === 'send') {
    foreach ($arguments as $seconds) {
        $task = (object) ['delay' => $seconds, 'due' => microtime(true) + $seconds];
        $transport->send(new Messenger\Envelope($task, [new Messenger\Stamp\DelayStamp(1000 * $seconds)]));
    }
} else {
    $record = fn ($task) => file_put_contents($arguments[0], "symfony $task->delay $task->due " . microtime(true) . "\n", FILE_APPEND);
    $handlers = new Messenger\Handler\HandlersLocator([stdClass::class => [$record]]);
    $bus = new Messenger\MessageBus([new Messenger\Middleware\HandleMessageMiddleware($handlers)]);
    (new Messenger\Worker(['amqp' => $transport], $bus))->run(['sleep' => 200000]);
}
