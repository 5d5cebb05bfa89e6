// mqtt.js. clients_test.go says what the program does.
const { readFileSync } = require('node:fs');
const mqtt = require('mqtt');

async function main({ ID, VERSION, SCHEME, PORT, CA, CERT, PASSWORD }) {
  const login = CERT ? { cert: readFileSync(CERT), key: readFileSync(CERT) } : { username: 'fleet', password: PASSWORD };
  const options = { clientId: ID, protocolVersion: Number(VERSION), ca: readFileSync(CA), ...login };
  const client = await mqtt.connectAsync(`${SCHEME}://127.0.0.1:${PORT}`, options, false);

  let left = 3;
  const commanded = new Promise((resolve) =>
    client.on('message', (_, payload, { qos }) => {
      console.log(`${qos} ${payload}`);
      if (--left === 0) resolve();
    }),
  );
  await client.subscribeAsync(`commands/${ID}`, { qos: 2 });

  for (const qos of [0, 1, 2]) await client.publishAsync(`data/${ID}`, `data-${qos}`, { qos });
  await commanded;
  await client.endAsync();
}

main(process.env);
