// A service that knows nothing of cairn. It answers with its version and its settings.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { setTimeout } from 'node:timers/promises';

const { DB_HOST = '', DB_PASSWORD = '' } = process.env;
const version = readFileSync('version', 'utf8').trim();

const server = createServer(async (request, response) => {
  response.setHeader('Content-Type', 'text/plain');
  switch (request.url) {
    case '/healthz': // with an unknown database, it runs, but never gets healthy
      response.statusCode = DB_HOST.endsWith('.internal') ? 200 : 503;
      return response.end();
    case '/metrics':
      return response.end(`orders_version ${version}\n`);
    default:
      await setTimeout(100); // so that calls are under way at each stop
      return response.end(`${version} ${DB_HOST} ${DB_PASSWORD}`);
  }
});
server.listen(Number(process.argv[2]), '127.0.0.1');
process.once('SIGTERM', () => server.close());
