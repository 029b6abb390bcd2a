// An S3 bucket in memory, on loopback. It has only what the storage test of a setup needs.
'use strict';

const {createHash} = require('node:crypto');
const {once} = require('node:events');
const http = require('node:http');
const {buffer} = require('node:stream/consumers');

function listing(objects, prefix) {
    const rows = [...objects].filter(([key]) => key.startsWith(prefix)).map(([key, bytes]) =>
        `<Contents><Key>${key}</Key><Size>${bytes.length}</Size><ETag>${tag_of(bytes)}</ETag>` +
        `<LastModified>${new Date().toISOString()}</LastModified></Contents>`);
    return `<ListBucketResult><IsTruncated>false</IsTruncated>${rows.join('')}</ListBucketResult>`;
}

function tag_of(bytes) {
    return `"${createHash('md5').update(bytes).digest('hex')}"`;
}

// Returns the status and the body.
function answer(objects, method, url, body) {
    const key = url.pathname.split('/').slice(2).join('/');
    if (key === '') return [200, listing(objects, url.searchParams.get('prefix') ?? '')];
    if (method === 'PUT') {
        objects.set(key, body);
        return [200, ''];
    }
    if (method === 'DELETE') {
        objects.delete(key);
        return [204, ''];
    }
    return objects.has(key) ? [200, objects.get(key)] : [404, '<Error><Code>NoSuchKey</Code></Error>'];
}

async function start_bucket() {
    const objects = new Map();
    const server = http.createServer(async (request, response) => {
        const sent = await buffer(request);
        const [status, body] = answer(objects, request.method, new URL(request.url, 'http://localhost'), sent);
        response.writeHead(status, {'content-length': Buffer.byteLength(body), 'x-amz-request-id': '1',
                                    etag: tag_of(request.method === 'PUT' ? sent : body),
                                    'last-modified': new Date().toUTCString()}).end(body);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return {objects, endpoint: `http://127.0.0.1:${server.address().port}`, close: () => server.close()};
}

module.exports = {start_bucket};
