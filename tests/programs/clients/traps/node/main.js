// Runs the commands of the trap tests with KafkaJS or @platformatic/kafka: see ../README.md.
import { appendFileSync } from "node:fs";
import { createInterface } from "node:readline";

const library = await import(process.argv[2] === "KafkaJS" ? "./kafkajs.js" : "./platformatic.js");
const senders = new Map();

async function run({ verb, value, settings }) {
  if (verb === "names") return library.names;
  if (verb === "spread" || verb === "peek") return library[verb](settings, value);
  if (verb === "read" || verb === "follow") {
    const values = [];
    await library[verb](settings, (bytes) => {
      if (settings.journal) appendFileSync(settings.journal, `${bytes}\n`);
      values.push(bytes.toString());
      return values.at(-1) !== value;
    });
    return values;
  }
  const key = JSON.stringify(settings);
  if (!senders.has(key)) senders.set(key, await library.newSender(settings));
  await senders.get(key)(value);
  return null;
}

function describe(error) {
  return [error.message, ...[error.cause, ...(error.errors ?? [])].filter(Boolean).map(describe)].join(" ");
}

for await (const line of createInterface({ input: process.stdin })) {
  const response = await run(JSON.parse(line)).then((values) => ({ values }), (error) => ({ error: describe(error) }));
  console.log(JSON.stringify(response));
}
process.exit(0);
