import kafkajs from "kafkajs";

export const names = [...Object.keys(kafkajs), ...Object.getOwnPropertyNames(kafkajs.Kafka.prototype)];

function newClient(s) {
  return new kafkajs.Kafka({
    brokers: [s.bootstrap], clientId: s.client_id, requestTimeout: s.timeout_ms, logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 30000, sasl: s.user && { mechanism: "scram-sha-256", username: s.user, password: s.password },
    reauthenticationThreshold: 1000, // the default of 10 s exceeds the lifetime of the tests' sessions
  });
}

export async function newSender(s) {
  if (s.codec) throw new Error("unsupported"); // lz4 needs a plugin
  const producer = newClient(s).producer({ transactionalId: s.transactional_id, idempotent: !!(s.idempotent || s.transactional_id) });
  await producer.connect();
  return async (value) => {
    const transaction = s.transactional_id && (await producer.transaction());
    await (transaction || producer).send({ topic: s.topic, messages: [{ value }] });
    await transaction?.commit();
  };
}

export async function read(s, deliver) {
  const consumer = newClient(s).consumer({ groupId: `kafkajs-${s.topic}`, readUncommitted: false, maxWaitTimeInMs: 500 });
  await consumer.connect();
  await consumer.subscribe({ topic: s.topic, fromBeginning: true });
  await new Promise((resolve) => consumer.run({ autoCommit: false, eachMessage: async ({ message }) => deliver(message.value) || resolve() }));
  await consumer.disconnect();
}

export async function follow(s, deliver) {
  const consumer = newClient(s).consumer({ groupId: s.topic, maxWaitTimeInMs: 500 });
  await consumer.connect();
  await consumer.subscribe({ topic: s.topic });
  await new Promise((resolve) => consumer.run({ eachMessage: async ({ message }) => deliver(message.value) || resolve() }));
  await consumer.disconnect();
}

let spreader;
export async function spread(s, value) {
  if (!spreader) await (spreader = newClient(s).producer()).connect();
  await spreader.send({ topic: s.topic, messages: [0, 1].map((partition) => ({ partition, value })) });
  return null;
}
