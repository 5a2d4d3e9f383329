// A member of a consumer group by kafkajs: commands in, events out, as JSON lines.
const readline = require('readline')
const { Kafka, logLevel } = require('kafkajs')

let consumer, topic, next, owned
let group, producer, transaction
let read // where the consumer stood when the transaction began
let first // the first offsets read since the last transaction

const event = (name, fields) => console.log(JSON.stringify({ event: name, ...fields }))
const failed = (e) => event('error', { text: String(e) })
const at = (c) => [{ topic, partitions: [c.partition] }]

async function join(c) {
  topic = c.topic
  group = c.group
  next = new Map()
  first = new Map()
  owned = []
  const kafka = new Kafka({ brokers: [c.bootstrap], logLevel: logLevel.NOTHING })
  if (c.transactional) {
    producer = kafka.producer({
      transactionalId: c.transactional,
      transactionTimeout: c.transaction_ms,
      idempotent: true,
      maxInFlightRequests: 1,
    })
    await producer.connect()
    // The library takes the id with its first transaction; one of nothing stays with it.
    await (await producer.transaction()).abort()
  }
  consumer = kafka.consumer({
    readUncommitted: c.isolation === 'read_uncommitted',
    groupId: c.group,
    sessionTimeout: c.session_ms,
    rebalanceTimeout: 30000,
    heartbeatInterval: 400,
    maxWaitTimeInMs: 200,
  })
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    owned = payload.memberAssignment[topic] || []
    event('owns', { partitions: [...owned].sort((a, b) => a - b), generation: -1 })
  })
  consumer.on(consumer.events.REBALANCING, () => {
    event('revoked', { partitions: owned })
    owned = []
    next = new Map()
    first = new Map()
    event('owns', { partitions: [], generation: -1 })
  })
  // While the only broker is away the search for a coordinator is an error that kafkajs
  // does not try again: the application has to begin anew.
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (payload.restart || payload.error.message !== 'Failed to find group coordinator') return failed(payload.error)
    setTimeout(() => join(c).catch(failed), 200)
  })
  await consumer.connect()
  await consumer.subscribe({ topics: [c.pattern ? new RegExp(c.pattern) : topic], fromBeginning: c.reset === 'earliest' })
  await consumer.run({
    autoCommit: c.auto_ms > 0,
    autoCommitInterval: c.auto_ms > 0 ? c.auto_ms : undefined,
    eachMessage: async ({ partition, message }) => {
      next.set(partition, Number(message.offset) + 1)
      if (!first.has(partition)) first.set(partition, message.offset)
      event('record', { partition, offset: Number(message.offset), value: message.value.toString() })
    },
  })
}

const positions = () => [...next].map(([partition, offset]) => ({ partition, offset: String(offset) }))

async function commit(c) {
  const done = consumer.commitOffsets(positions().map((p) => ({ topic, ...p }))).then(() => event('committed'))
  if (c.async) done.catch(failed)
  else await done
}

// A producer that can't even abort is of no use any more.
async function end(c) {
  let text = ''
  if (c.commit) {
    try {
      await transaction.sendOffsets({ consumerGroupId: group, topics: [{ topic, partitions: read }] })
      await transaction.commit()
      first = new Map()
      return event('ended', { committed: true, fatal: false, text })
    } catch (e) {
      text = String(e)
    }
  }
  try {
    await transaction.abort()
    first.forEach((offset, partition) => consumer.seek({ topic, partition, offset }))
    first = new Map()
    next = new Map()
    event('ended', { committed: false, fatal: false, text })
  } catch (e) {
    event('ended', { committed: false, fatal: true, text: `${text} ${e}` })
  }
}

const commands = {
  join,
  commit,
  pause: (c) => (consumer.pause(at(c)), event('paused')),
  resume: (c) => (consumer.resume(at(c)), event('resumed')),
  seek: (c) => (consumer.seek({ topic, partition: c.partition, offset: String(c.offset) }), event('sought')),
  position: () => event('position', { offsets: Object.fromEntries(next) }),
  leave: async () => {
    await consumer.disconnect()
    if (producer) await producer.disconnect()
    producer = undefined
    event('left')
  },
  begin: async () => {
    read = positions()
    transaction = await producer.transaction()
    event('began')
  },
  send: async (c) => {
    await transaction.send({ topic: c.topic, messages: c.values.map((value) => ({ partition: c.partition, value })) })
    event('sent')
  },
  end,
}

let last = Promise.resolve()
event('ready')
readline
  .createInterface({ input: process.stdin })
  .on('line', (line) => {
    const c = JSON.parse(line)
    last = last.then(() => commands[c.do](c)).catch(failed)
  })
  .on('close', () => process.exit(0))
