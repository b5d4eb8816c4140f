//! Command-line wrapper for rskafka, with the same two commands as the other test clients: see tests/programs/clients/README.md.
//! rskafka has neither consumer groups nor a partitioner, so this uses only partition 0.
use base64::{engine::general_purpose::STANDARD, Engine};
use rskafka::client::{
    partition::{Compression, UnknownTopicHandling},
    ClientBuilder,
};
use rskafka::record::Record;
use serde_json::{json, Value};
use std::io::BufRead;

type Failure = Box<dyn std::error::Error>;

fn bytes(text: &Value) -> Result<Vec<u8>, Failure> {
    Ok(STANDARD.decode(text.as_str().ok_or("expected a string")?)?)
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Failure> {
    let arguments: Vec<String> = std::env::args().collect();
    let options: Value = serde_json::from_str(&arguments[2])?;
    let client = ClientBuilder::new(vec![options["bootstrap"].as_str().ok_or("missing bootstrap")?.into()]).build().await?;
    let topic = options["topic"].as_str().ok_or("missing topic")?;
    let partition = client.partition_client(topic, 0, UnknownTopicHandling::Retry).await?;

    if arguments[1] == "produce" {
        let mut records = vec![];
        for line in std::io::stdin().lock().lines() {
            let record: Value = serde_json::from_str(&line?)?;
            records.push(Record {
                key: Some(bytes(&record["k"])?),
                value: Some(bytes(&record["v"])?),
                headers: Default::default(),
                timestamp: chrono::DateTime::from_timestamp_millis(1_700_000_000_000).ok_or("invalid timestamp")?,
            });
        }
        for offset in partition.produce(records, Compression::NoCompression).await? {
            println!("{}", json!({"p": 0, "o": offset}));
        }
        return Ok(());
    }
    let (mut next, count) = (0, options["count"].as_i64().ok_or("missing count")?);
    while next < count {
        for entry in partition.fetch_records(next, 1..1_000_000, 1000).await?.0 {
            let text = |bytes: Option<Vec<u8>>| bytes.map(|b| STANDARD.encode(b));
            println!(
                "{}",
                json!({"p": 0, "o": entry.offset, "t": entry.record.timestamp.timestamp_millis(), "h": [],
                "k": text(entry.record.key), "v": text(entry.record.value)})
            );
            next = entry.offset + 1;
        }
    }
    Ok(())
}
