// Confluent's serializers over kafkajs. See registry_test.go for the commands and the records.
const sr = require('@confluentinc/schemaregistry')
const { create, createFileRegistry, fromJson } = require('@bufbuild/protobuf')
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt')
const { Kafka, logLevel } = require('kafkajs')

const [command, bootstrap, url, ...topics] = process.argv.slice(2)
const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING, connectionTimeout: 60000, retry: { retries: 20 } })
const registry = new sr.SchemaRegistryClient({ baseURLs: [url] })
const { VALUE } = sr.SerdeType

// registered registers a schema with one reference, and returns a function that serializes with it.
async function registered(Serializer, schemaType, topic, name, customer, order) {
  const subject = 'node-customer-' + schemaType
  const { version } = await registry.registerFullResponse(subject, { schemaType, schema: JSON.stringify(customer) })
  const id = await registry.register(topic + '-value', { schemaType, schema: JSON.stringify(order), references: [{ name, subject, version }] })
  return value => new Serializer(registry, VALUE, { useSchemaId: id, validate: true }).serialize(topic, value)
}

const serializers = {
  avro(topic, version) {
    const fields = [{ name: 'id', type: version === 3 ? 'int' : 'string' }, { name: 'customer', type: 'shop.Customer' }]
    if (version > 1) fields.push({ name: 'note', type: 'string', default: '' })
    return registered(sr.AvroSerializer, 'AVRO', topic, 'shop.Customer',
      { type: 'record', name: 'shop.Customer', fields: [{ name: 'name', type: 'string' }] }, { type: 'record', name: 'shop.Order', fields })
  },
  jsonschema(topic, version) {
    const properties = { id: { type: version === 3 ? 'integer' : 'string' }, customer: { $ref: 'customer.json' } }
    if (version > 1) properties.note = { type: 'string' }
    return registered(sr.JsonSerializer, 'JSON', topic, 'customer.json',
      { type: 'object', properties: { name: { type: 'string' } } }, { type: 'object', properties, additionalProperties: false })
  },
  protobuf(topic, version) {
    const field = (name, number, type = 'TYPE_STRING', more) => ({ name, jsonName: name, number, type, label: 'LABEL_OPTIONAL', ...more })
    const fields = [field('id', 1, version === 3 ? 'TYPE_INT32' : 'TYPE_STRING'), field('customer', 2, 'TYPE_MESSAGE', { typeName: '.shop.Customer' })]
    if (version > 1) fields.push(field('note', 3))
    const file = [
      { name: 'customer.proto', messageType: [{ name: 'Customer', field: [field('name', 1)] }] },
      { name: 'order.proto', dependency: ['customer.proto'], messageType: [{ name: 'Order', field: fields }] },
    ].map(f => ({ package: 'shop', syntax: 'proto3', ...f }))
    const order = createFileRegistry(fromJson(FileDescriptorSetSchema, { file })).getMessage('shop.Order')
    const serializer = new sr.ProtobufSerializer(registry, VALUE, { autoRegisterSchemas: true })
    serializer.registry.add(order)
    return value => serializer.serialize(topic, create(order, value))
  },
}

async function write() {
  const producer = kafka.producer()
  await producer.connect()
  for (const topic of topics) {
    const serialize = async (version, value) => (await serializers[topic.split('-')[1]](topic, version))({ customer: { name: 'Zoë' }, ...value })
    const values = [await serialize(1, { id: '1' }), await serialize(2, { id: '2', note: 'new' })]
    await producer.send({ topic, messages: values.map(value => ({ partition: 0, value })) })
    const refusal = await serialize(3, { id: 3, note: '' }).then(() => new Error(topic + ': an incompatible schema was accepted'), e => e)
    if (refusal.status !== 409) throw refusal
  }
}

async function read() {
  const deserializers = {
    avro: new sr.AvroDeserializer(registry, VALUE, {}),
    jsonschema: new sr.JsonDeserializer(registry, VALUE, { validate: true }),
    protobuf: new sr.ProtobufDeserializer(registry, VALUE, {}),
  }
  const consumer = kafka.consumer({ groupId: 'node' })
  await consumer.connect()
  await consumer.subscribe({ topics, fromBeginning: true })
  const records = []
  await new Promise((resolve, reject) => consumer.run({
    eachMessage: async record => records.push(record) === 3 * topics.length && resolve(),
  }).catch(reject))
  for (const { topic, message } of records) {
    console.log(JSON.stringify({ topic, value: await deserializers[topic.split('-')[1]].deserialize(topic, message.value) }))
  }
}

({ write, read })[command]().then(() => process.stdout.write('', () => process.exit(0)), e => { console.error(e); process.exit(1) })
