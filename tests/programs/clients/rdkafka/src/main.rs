//! Command-line wrapper for rdkafka, with the same two commands as the other test clients: see tests/programs/clients/README.md.
//! All settings are rdkafka's defaults.
use base64::{engine::general_purpose::STANDARD, Engine};
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::{ClientConfig, Message};
use serde_json::{json, Value};
use std::io::BufRead;
use std::time::Duration;

type Failure = Box<dyn std::error::Error>;

fn text<'a>(options: &'a Value, name: &str) -> Result<&'a str, Failure> {
    Ok(options[name].as_str().ok_or(format!("missing {name}"))?)
}

fn main() -> Result<(), Failure> {
    let arguments: Vec<String> = std::env::args().collect();
    let options: Value = serde_json::from_str(&arguments[2])?;
    let topic = text(&options, "topic")?;
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", text(&options, "bootstrap")?);

    if arguments[1] == "produce" {
        let producer: BaseProducer = config.create()?;
        for line in std::io::stdin().lock().lines() {
            let record: Value = serde_json::from_str(&line?)?;
            let (key, value) = (STANDARD.decode(text(&record, "k")?)?, STANDARD.decode(text(&record, "v")?)?);
            producer.send(BaseRecord::to(topic).key(&key).payload(&value)).map_err(|(error, _)| error)?;
        }
        producer.flush(Duration::from_secs(30))?;
        return Ok(());
    }
    config.set("group.id", text(&options, "group")?).set("auto.offset.reset", "earliest");
    let consumer: BaseConsumer = config.set("enable.auto.commit", "false").create()?;
    consumer.subscribe(&[topic])?;
    for message in consumer.iter().take(options["count"].as_u64().ok_or("missing count")? as usize) {
        let message = message?;
        let text = |bytes: Option<&[u8]>| bytes.map(|b| STANDARD.encode(b));
        println!(
            "{}",
            json!({"p": message.partition(), "o": message.offset(), "t": message.timestamp().to_millis(), "h": [],
            "k": text(message.key()), "v": text(message.payload())})
        );
    }
    consumer.commit_consumer_state(CommitMode::Sync)?;
    Ok(())
}
