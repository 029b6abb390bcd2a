// A client of the stream protocol, for streams_test.cpp. Prints its result as JSON.
//
// usage: stream_client.js PORT COMMAND ARGUMENTS_AS_JSON
'use strict';

const rabbit = require('rabbitmq-stream-js-client');

const until = async condition => {
    while (!await condition()) await new Promise(resolve => setTimeout(resolve, 5));
};

const commands = {
    // Publishes m1 to mCOUNT as "billing", `step` at a time. After each step in `stores` the consumer "reader" stores the
    // offset of its last message. With `colors` messages have filter values: c0, c1 and so on.
    async fill(client, {stream, options = {}, count, step, size = 0, stores = [], colors, gzip}) {
        await client.createStream({stream, arguments: options});
        // The client gives all its batches one publishing ID.
        const publisher = await client.declarePublisher({stream, publisherRef: gzip ? undefined : 'billing'},
            colors && (message => message.applicationProperties.color));
        const offsets = new Map();
        const reader = await client.declareConsumer({stream, consumerRef: 'reader', offset: rabbit.Offset.first()},
            message => { offsets.set(message.content.toString().trim(), message.offset); });
        for (let end = step; end <= count; end += step) {
            const numbers = Array.from({length: step}, (_, n) => end - step + n + 1);
            const messages = numbers.map(n => ({content: Buffer.from(`m${n}`.padEnd(size))}));
            if (gzip) {
                await publisher.sendSubEntries(messages, 1);
            } else {
                for (const [n, {content}] of messages.entries()) {
                    await publisher.basicSend(BigInt(numbers[n]), content,
                        colors ? {applicationProperties: {color: `c${numbers[n] % colors}`}} : {});
                }
            }
            await publisher.flush();
            await until(() => offsets.has(`m${end}`));
            if (stores.includes(end)) {
                const offset = offsets.get(`m${end}`);
                await reader.storeOffset(offset);
                await until(async () => await reader.queryOffset().catch(() => null) === offset);
            }
        }
        return {};
    },

    // Reads up to the message `last`.
    async read(client, {stream, last, color}) {
        const messages = [];
        const filter = color && {
            values: [color], matchUnfiltered: false,
            postFilterFunc: message => message.applicationProperties.color === color
        };
        const reader = await client.declareConsumer({stream, consumerRef: 'reader', offset: rabbit.Offset.first(), filter},
            message => { messages.push([Number(message.offset), message.content.toString().trim()]); });
        await until(() => messages.at(-1)?.[1] === last);
        const publisher = await client.declarePublisher({stream, publisherRef: 'billing'});
        return {
            messages,
            reader: await reader.queryOffset().then(Number, () => null),
            billing: Number(await publisher.getLastPublishingId())
        };
    },

    async create_super_stream(client, {stream, keys}) {
        return client.createSuperStream({streamName: stream}, keys);
    },

    async partitions(client, {stream}) {
        return client.queryPartitions({superStream: stream});
    }
};

async function main([port, command, parameters]) {
    const client = await rabbit.connect({hostname: '127.0.0.1', port: Number(port), username: 'guest', password: 'guest', vhost: '/'});
    const result = await commands[command](client, JSON.parse(parameters));
    process.stdout.write(JSON.stringify(result), () => process.exit());
}

main(process.argv.slice(2));
