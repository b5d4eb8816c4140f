// Command-line wrapper for @platformatic/kafka, with the same two commands as the other test clients: see
// tests/programs/clients/README.md. All settings are the client's defaults.
import { Consumer, Producer } from "@platformatic/kafka";
import { text } from "node:stream/consumers";

const [command, json] = process.argv.slice(2);
const options = JSON.parse(json);
const common = { clientId: "platformatic", bootstrapBrokers: [options.bootstrap] };

async function produce() {
  const records = (await text(process.stdin)).split("\n").filter(Boolean).map((line) => JSON.parse(line));
  const producer = new Producer(common);
  await producer.send({
    messages: records.map((r) => ({ topic: options.topic, key: Buffer.from(r.k, "base64"), value: Buffer.from(r.v, "base64") })),
  });
  await producer.close();
}

async function consume() {
  const consumer = new Consumer({ ...common, groupId: options.group });
  const stream = await consumer.consume({ topics: [options.topic], mode: "committed", fallbackMode: "earliest", autocommit: false });
  let remaining = options.count;
  for await (const message of stream) {
    await message.commit();
    console.log(JSON.stringify({ p: message.partition, o: Number(message.offset), t: Number(message.timestamp),
      k: message.key.toString("base64"), v: message.value.toString("base64"), h: [] }));
    if (--remaining === 0) break;
  }
  await consumer.close(true);
}

await (command === "produce" ? produce() : consume());
