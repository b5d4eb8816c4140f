import * as kafka from "@platformatic/kafka";

// The clients. The module also exports a function for each request of the protocol.
export const names = Object.keys(kafka).filter((name) => kafka[name]?.prototype instanceof kafka.Base);

class TransactionalProducer extends kafka.Producer {
  [kafka.kListApis](callback) {
    const limit = (api) => (api.name === "AddPartitionsToTxn" ? { ...api, maxVersion: 3 } : api);
    super[kafka.kListApis]((error, apis) => callback(error, apis?.map(limit)));
  }
}

function options(s) {
  return {
    bootstrapBrokers: [s.bootstrap], clientId: s.client_id ?? "shop",
    ...(s.timeout_ms && { requestTimeout: s.timeout_ms, timeout: s.timeout_ms / 2 }),
    ...(s.user && { sasl: { mechanism: "SCRAM-SHA-256", username: s.user, password: s.password } }),
  };
}

export async function newSender(s) {
  const producer = new (s.workaround ? TransactionalProducer : kafka.Producer)({
    ...options(s), idempotent: !!(s.idempotent || s.transactional_id), compression: s.codec,
    ...(s.transactional_id && { transactionalId: s.transactional_id, timeout: 60000 }), // also the transaction timeout
  });
  return async (value) => {
    const transaction = s.transactional_id && (await producer.beginTransaction());
    await (transaction || producer).send({ messages: [{ topic: s.topic, value: Buffer.from(value) }] });
    await transaction?.commit();
  };
}

export async function read(s, deliver) {
  const consumer = new kafka.Consumer({ ...options(s), groupId: `platformatic-${s.topic}`, maxWaitTime: 500 });
  const stream = await consumer.consume({ topics: [s.topic], mode: "earliest", autocommit: false,
    isolationLevel: kafka.FetchIsolationLevels.READ_COMMITTED });
  for await (const message of stream) if (!deliver(message.value)) break;
  await consumer.close(true);
}

export async function follow(s, deliver) {
  const consumer = new kafka.Consumer({ ...options(s), groupId: s.topic, maxWaitTime: 500 });
  const stream = await consumer.consume({ topics: [s.topic], mode: "committed", fallbackMode: "latest" });
  for await (const message of stream) if (!deliver(message.value)) break;
  await consumer.close(true);
}

export async function peek(s) {
  const consumer = new kafka.Consumer({ ...options(s), groupId: s.topic, maxWaitTime: 500 });
  const stream = await consumer.consume({ topics: [s.topic], mode: "earliest", autocommit: true });
  return [(await stream[Symbol.asyncIterator]().next()).value.value.toString()];
}
