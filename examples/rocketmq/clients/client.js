// Uses each kind of message and of consumer with RocketMQ's client for Node.js. ../README.md says how it is run.
const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { ConsumeResult, FilterExpression, Producer, PushConsumer, SimpleConsumer } = require('rocketmq-client-nodejs');

const LANGUAGE = 'node';
const SQL = 2; // FilterType of the protocol
const UNKNOWN = 0; // TransactionResolution of the protocol

const { ACCESS_KEY, SECRET, OTHER_TRANSPORT } = process.env;
const config = {
  endpoints: process.argv[2],
  namespace: '',
  sessionCredentials: ACCESS_KEY && { accessKey: ACCESS_KEY, accessSecret: SECRET },
  sslEnabled: OTHER_TRANSPORT && true,
};

function show(role, id, m) {
  console.log(role, id, m.body.toString(), m.tag, m.keys.join(','), m.properties.get('amount'));
}

function newPushConsumer(role, topic, filter) {
  const consume = m => {
    if (m.body.toString().endsWith('-retried') && m.deliveryAttempt === 1) {
      return ConsumeResult.FAILURE;
    }
    show(role, m.messageId, m);
    return ConsumeResult.SUCCESS;
  };
  const subscriptions = new Map([[topic, filter]]);
  return new PushConsumer({ ...config, consumerGroup: `${LANGUAGE}-${role}`, subscriptions, messageListener: { consume } });
}

async function receive(consumer) {
  for (;;) {
    try {
      for (const m of await consumer.receive(16, 60000)) {
        await consumer.ack(m);
        show('simple', m.messageId, m);
      }
    } catch (e) {
      console.error('receiving has failed:', e.message);
      await sleep(1000);
    }
  }
}

function newMessage(topic, name, tag, amount) {
  return { topic, tag, body: Buffer.from(`${LANGUAGE}-${name}`), keys: [`key-${name}`], properties: new Map([['amount', amount]]) };
}

async function sendAll(producer) {
  const send = async (m, transaction) => show('sent', (await producer.send(m, transaction)).messageId, m);

  await send(newMessage('orders', 'other-tag', 'open', '20'));
  await send(newMessage('orders', 'small', 'sent', '5'));
  await send(newMessage('orders', 'retried', 'paid', '20'));
  await send({ ...newMessage('orders', 'delayed', 'paid', '20'), delay: 2000 });
  for (const name of ['step1', 'step2-retried', 'step3']) {
    await send({ ...newMessage('steps', name, 'paid', '20'), messageGroup: LANGUAGE });
  }

  let transaction = producer.beginTransaction();
  await producer.send(newMessage('orders', 'rolled-back', 'paid', '20'), transaction);
  await transaction.rollback();

  transaction = producer.beginTransaction();
  await send(newMessage('orders', 'committed', 'paid', '20'), transaction);
  await transaction.commit();
}

async function main() {
  const subscriptions = new Map([['orders', 'paid || sent']]);
  const simple = new SimpleConsumer({ ...config, consumerGroup: `${LANGUAGE}-simple`, subscriptions, awaitDuration: 5000 });
  const push = newPushConsumer('push', 'orders', new FilterExpression('amount > 10', SQL));
  const fifo = newPushConsumer('fifo', 'steps', '*');
  const producer = new Producer({ ...config, topic: ['orders', 'steps'], checker: { check: async () => UNKNOWN } });
  const clients = [producer, push, fifo, simple];
  for (const client of clients) {
    await client.startup();
  }
  receive(simple);

  console.log('ready');
  await once(process.stdin, 'data');
  const ended = once(process.stdin.resume(), 'end');
  await sendAll(producer);

  await ended;
  await Promise.all(clients.map(client => client.shutdown()));
  process.exit(0);
}

main();
