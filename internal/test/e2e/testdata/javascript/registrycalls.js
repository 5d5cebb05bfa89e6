// Makes the calls of @kafkajs/confluent-schema-registry, and checks the answers.
//
// Argument: URL of a schema registry.

const assert = require('node:assert/strict')
const { COMPATIBILITY, SchemaRegistry, SchemaType } = require('@kafkajs/confluent-schema-registry')

const avro = (name, ...fields) => ({ type: 'record', namespace: 'js', name, fields })
const id = { name: 'id', type: 'long' }
const note = { name: 'note', type: ['null', 'string'], default: null }
const total = { name: 'total', type: 'double' }

async function checkVersions(registry) {
  const subject = 'js/orders value'
  const first = await registry.register(avro('Order', id), { subject })
  const second = await registry.register(avro('Order', id, note), { subject })
  assert.notEqual(second.id, first.id)
  assert.deepEqual(await registry.register(avro('Order', id), { subject }), first)

  assert.equal(await registry.getRegistryId(subject, 1), first.id)
  assert.equal(await registry.getLatestSchemaId(subject), second.id)
  assert.equal(await registry.getRegistryIdBySchema(subject, avro('Order', id, note)), second.id)
  await assert.rejects(registry.getRegistryIdBySchema(subject, avro('Order', total)), /Schema not found/)
  await assert.rejects(registry.getLatestSchemaId('js none'), { status: 404 })
  await assert.rejects(registry.register(avro('Order', id, total), { subject }), { status: 409 })

  // The first registration sets the level, and later ones compare it.
  const compatibility = COMPATIBILITY.NONE
  await assert.rejects(registry.register(avro('Order', id), { subject, compatibility }), /Compatibility does not match/)
}

// Values that one client has encoded are decoded by another, which has to get the schema and what it refers to.
async function checkRoundTrip(host, type, address, order, reference) {
  const registry = new SchemaRegistry({ host })
  await registry.register({ type, schema: address }, { subject: `js-address-${type}` })
  const references = [{ name: reference, subject: `js-address-${type}`, version: 1 }]
  const { id } = await registry.register({ type, schema: order, references }, { subject: `js-order-${type}` })

  const encoded = await registry.encode(id, { address: { city: 'Łódź' } })
  const decoded = await new SchemaRegistry({ host }).decode(encoded)
  assert.equal(decoded.address.city, 'Łódź')
}

async function main() {
  const [host] = process.argv.slice(2)
  await checkVersions(new SchemaRegistry({ host }))
  await checkVersions(new SchemaRegistry({ host: `${host}/contexts/.js` }))

  const city = { name: 'city', type: 'string' }
  await checkRoundTrip(
    host,
    SchemaType.AVRO,
    JSON.stringify(avro('Address', city)),
    JSON.stringify(avro('Delivery', { name: 'address', type: 'js.Address' })),
    'js.Address',
  )
  await checkRoundTrip(
    host,
    SchemaType.JSON,
    JSON.stringify({ $id: 'https://example.com/address.json', type: 'object', properties: { city: { type: 'string' } } }),
    JSON.stringify({ type: 'object', properties: { address: { $ref: 'https://example.com/address.json' } } }),
    'https://example.com/address.json',
  )
  await checkRoundTrip(
    host,
    SchemaType.PROTOBUF,
    'syntax = "proto3"; package js; message Address { string city = 1; }',
    'syntax = "proto3"; package js; import "js/address.proto"; message Delivery { Address address = 1; }',
    'js/address.proto',
  )
}

main().catch((error) => {
  console.error(error)
  process.exit(1)
})
