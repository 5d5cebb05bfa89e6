// Writes and reads orders in Avro with kafkajs and @kafkajs/confluent-schema-registry.
//
// Arguments: write or read, bootstrap server, URL of the schema registry, topic, and for read the number of records. What was
// read is printed as a line of JSON a record: [topic, value].

const { Kafka, logLevel } = require('kafkajs')
const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry')

const ORDER = {
  type: 'record',
  name: 'Order',
  namespace: 'shop',
  fields: [
    { name: 'id', type: 'long' },
    { name: 'note', type: ['null', 'string'], default: null },
    { name: 'price', type: { type: 'bytes', logicalType: 'decimal', precision: 10, scale: 2 } },
    { name: 'placed', type: { type: 'long', logicalType: 'timestamp-millis' } },
    {
      name: 'customer',
      type: {
        type: 'record',
        name: 'Customer',
        fields: [{ name: 'name', type: 'string' }, { name: 'age', type: ['null', 'int'], default: null }],
      },
    },
    { name: 'tags', type: { type: 'array', items: 'string' } },
  ],
}

const PLACED = Date.UTC(2026, 2, 29, 1, 30, 0, 123)

const ORDERS = [
  {
    id: 1,
    note: 'two, please',
    price: Buffer.from([0xfb, 0x1e]), // -12.50
    placed: PLACED,
    customer: { name: 'Žofie', age: 44 },
    tags: ['new', ''],
  },
  { id: 2, note: null, price: Buffer.from([0]), placed: PLACED, customer: { name: '', age: null }, tags: [] },
]

async function write(kafka, registry, topic) {
  const { id } = await registry.register(ORDER, { subject: `${topic}-value` })
  const producer = kafka.producer()
  await producer.connect()
  const messages = []
  for (const order of ORDERS) {
    messages.push({ value: await registry.encode(id, order), partition: 0 })
  }
  await producer.send({ topic, messages })
  await producer.disconnect()
}

async function read(kafka, registry, topic, count) {
  const consumer = kafka.consumer({ groupId: `javascript-${topic}` })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await new Promise((done, fail) => {
    let seen = 0
    const eachMessage = async ({ message }) => {
      try {
        console.log(JSON.stringify([topic, await registry.decode(message.value)]))
        seen += 1
        if (seen === count) done()
      } catch (error) {
        fail(error)
      }
    }
    consumer.run({ eachMessage }).catch(fail)
  })
  await consumer.disconnect()
}

async function main() {
  const [what, broker, host, topic, count] = process.argv.slice(2)
  const kafka = new Kafka({ brokers: [broker], logLevel: logLevel.ERROR })
  const registry = new SchemaRegistry({ host })
  await (what === 'write' ? write(kafka, registry, topic) : read(kafka, registry, topic, Number(count)))
}

main().catch((error) => {
  console.error(error)
  process.exit(1)
})
