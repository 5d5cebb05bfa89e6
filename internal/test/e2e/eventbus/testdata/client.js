// Publishes events with the CloudEvents SDK, and prints those that it receives; see clients_test.go.
const http = require('node:http');
const { text } = require('node:stream/consumers');
const { CloudEvent, HTTP, Mode, emitterFor, httpTransport } = require('cloudevents');

const [url, port] = process.argv.slice(2);

async function receive(request, response) {
  const event = HTTP.toEvent({ headers: request.headers, body: await text(request) });
  event.validate();
  console.log(event.id, event.region, event.data.city);
  response.end();
}

http.createServer(receive).listen(port, '127.0.0.1', async () => {
  for (const mode of [Mode.BINARY, Mode.STRUCTURED]) {
    const event = new CloudEvent({ id: mode, source: '/javascript', type: 'order', region: 'eu', data: { city: 'Köln' } });
    await emitterFor(httpTransport(url), { mode })(event);
  }
});
