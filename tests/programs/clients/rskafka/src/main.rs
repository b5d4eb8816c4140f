//! Command line for rskafka, with the same two commands as the other clients of the suite: see tests/programs/clients/README.md.
//! rskafka has neither groups nor a partitioner: this writes to partition 0 and reads it.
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
    Ok(STANDARD.decode(text.as_str().ok_or("no text")?)?)
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Failure> {
    let arguments: Vec<String> = std::env::args().collect();
    let options: Value = serde_json::from_str(&arguments[2])?;
    let client = ClientBuilder::new(vec![options["bootstrap"].as_str().ok_or("no bootstrap")?.into()]).build().await?;
    let topic = options["topic"].as_str().ok_or("no topic")?;
    let partition = client.partition_client(topic, 0, UnknownTopicHandling::Retry).await?;

    if arguments[1] == "produce" {
        let mut records = vec![];
        for line in std::io::stdin().lock().lines() {
            let record: Value = serde_json::from_str(&line?)?;
            records.push(Record {
                key: Some(bytes(&record["k"])?),
                value: Some(bytes(&record["v"])?),
                headers: Default::default(),
                timestamp: chrono::DateTime::from_timestamp_millis(1_700_000_000_000).ok_or("no time")?,
            });
        }
        for offset in partition.produce(records, Compression::NoCompression).await? {
            println!("{}", json!({"p": 0, "o": offset}));
        }
        return Ok(());
    }
    let (mut next, count) = (0, options["count"].as_i64().ok_or("no count")?);
    while next < count {
        for read in partition.fetch_records(next, 1..1_000_000, 1000).await?.0 {
            let text = |bytes: Option<Vec<u8>>| bytes.map(|b| STANDARD.encode(b));
            println!(
                "{}",
                json!({"p": 0, "o": read.offset, "t": read.record.timestamp.timestamp_millis(), "h": [],
                "k": text(read.record.key), "v": text(read.record.value)})
            );
            next = read.offset + 1;
        }
    }
    Ok(())
}
