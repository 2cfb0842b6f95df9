// SPDX-License-Identifier: Apache-2.0

//! Runs the life cycle of a topic with Apache Iggy's own Rust client over HTTP, step by step. A step that fails does not stop the next ones, so
//! that one run shows everything that does not work. Usage: keptlog-iggy-check URL USER PASSWORD

use iggy::prelude::*;
use std::collections::BTreeSet;
use std::error::Error;
use std::process::ExitCode;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

type Outcome = Result<(), Box<dyn Error>>;

const PARTITION: u32 = 2;
const TOPIC: &str = "events";
const PLAIN_TOPIC: &str = "plain";

struct Check {
    client: HttpClient,
    user: String,
    password: String,
    stream_name: String,
    stream: Identifier,
    topic: Identifier,
    reader: Consumer,
}

/// Fails the step when the condition does not hold.
fn expect(holds: bool, what: &str) -> Outcome {
    if holds { Ok(()) } else { Err(what.into()) }
}

fn messages(payloads: &[&str]) -> Result<Vec<IggyMessage>, IggyError> {
    payloads
        .iter()
        .map(|payload| IggyMessage::builder().payload(payload.as_bytes().to_vec().into()).build())
        .collect()
}

fn payloads(polled: &PolledMessages) -> Vec<String> {
    polled
        .messages
        .iter()
        .map(|message| String::from_utf8_lossy(&message.payload).into_owned())
        .collect()
}

impl Check {
    fn new(url: &str, user: &str, password: &str) -> Result<Self, Box<dyn Error>> {
        let unique = SystemTime::now().duration_since(UNIX_EPOCH)?.as_micros();
        let stream_name = format!("iggy-{unique}");
        Ok(Self {
            client: HttpClient::new(url)?,
            user: user.to_owned(),
            password: password.to_owned(),
            stream: Identifier::named(&stream_name)?,
            stream_name,
            topic: Identifier::named(TOPIC)?,
            reader: Consumer::new(Identifier::numeric(7)?),
        })
    }

    async fn send(&self, partitioning: &Partitioning, texts: &[&str]) -> Result<u64, Box<dyn Error>> {
        let mut batch = messages(texts)?;
        let response = self.client.send_messages(&self.stream, &self.topic, partitioning, &mut batch).await?;
        let confirmation = response.confirmations.first().ok_or("no confirmation")?;
        Ok(confirmation.base_offset)
    }

    async fn poll(&self, strategy: &PollingStrategy, options: PollOptions) -> Result<PolledMessages, IggyError> {
        self.client
            .poll_messages(&self.stream, &self.topic, PARTITION, &self.reader, strategy, options)
            .await
    }

    async fn details(&self) -> Result<TopicDetails, Box<dyn Error>> {
        Ok(self.client.get_topic(&self.stream, &self.topic).await?.ok_or("the topic is missing")?)
    }

    async fn log_in(&self) -> Outcome {
        self.client.ping().await?;
        self.client.login_user(&self.user, &self.password).await?;
        Ok(())
    }

    async fn describe(&self) -> Outcome {
        let nodes = self.client.get_cluster_metadata().await?.nodes;
        let numbers: BTreeSet<u8> = nodes.iter().map(|node| node.replica_id).collect();
        expect(!nodes.is_empty() && numbers.len() == nodes.len(), "nodes need different numbers")?;
        let options = self.client.describe_options(OptionsScope::Topic).await?;
        let updatable = |key: &str| options.iter().any(|option| option.key == key && option.updatable);
        expect(updatable("message_expiry") && !updatable("durability"), "wrong options are updatable")?;
        self.client.get_stats().await?;
        Ok(())
    }

    async fn create_stream(&self) -> Outcome {
        self.client.create_stream(&self.stream_name, &StreamCreateOptions::default()).await?;
        let found = self.client.get_stream(&self.stream).await?;
        expect(found.is_some_and(|stream| stream.name == self.stream_name), "the stream is missing")
    }

    async fn create_topics(&self) -> Outcome {
        let plain = self.client.create_topic(&self.stream, PLAIN_TOPIC, &TopicCreateOptions::default()).await?;
        expect(plain.partitions_count == 1, "the default is one partition")?;
        let options = TopicCreateOptions {
            partitions_count: Some(PARTITION + 1),
            message_expiry: Some(IggyExpiry::ExpireDuration(Duration::from_secs(3600).into())),
            durability: Durability::Persisted,
            preallocate_segments: Some(false),
            replication_factor: Some(1),
            ..Default::default()
        };
        let topic = self.client.create_topic(&self.stream, TOPIC, &options).await?;
        expect(topic.partitions.len() == 3, "the topic needs three partitions")?;
        expect(topic.partitions.iter().all(|partition| partition.context.incarnation > 0), "a context is 0")?;
        expect(topic.resolved_options().runtime.durability == Durability::Persisted, "the durability is wrong")?;
        expect(self.client.get_topics(&self.stream).await?.len() == 2, "two topics must be listed")
    }

    async fn create_fixed_topic(&self) -> Outcome {
        let options = TopicCreateOptions {
            partition_resize_policy: Some(PartitionResizePolicy::Fixed),
            ..Default::default()
        };
        self.client.create_topic(&self.stream, "fixed", &options).await?;
        let resized = self.client.create_partitions(&self.stream, &Identifier::named("fixed")?, 1).await;
        expect(resized.is_err(), "a fixed topic got another partition")
    }

    async fn produce(&self) -> Outcome {
        expect(self.send(&Partitioning::partition_id(PARTITION), &["a", "b"]).await? == 0, "not at offset 0")?;
        self.send(&Partitioning::balanced(), &["balanced"]).await?;
        self.send(&Partitioning::messages_key_str("key")?, &["by key"]).await?;
        Ok(())
    }

    async fn poll_at_once(&self) -> Outcome {
        let polled = self.poll(&PollingStrategy::offset(0), PollOptions::default()).await?;
        expect(payloads(&polled).starts_with(&["a".into(), "b".into()]), "a and b must come first")?;
        let rest = self.poll(&polled.continuation(), PollOptions::default()).await?;
        expect(rest.messages.is_empty(), "the continuation repeats messages")
    }

    async fn poll_waiting(&self) -> Outcome {
        let end = self.details().await?.partitions[PARTITION as usize].current_offset + 1;
        let start = PollingStrategy::offset(end);
        let wait = PollOptions {
            min_count: 2,
            ..PollOptions::wait(Duration::from_secs(10).into())
        };
        let later = async {
            for text in ["first", "second"] {
                tokio::time::sleep(Duration::from_millis(200)).await;
                self.send(&Partitioning::partition_id(PARTITION), &[text]).await?;
            }
            Ok::<_, Box<dyn Error>>(())
        };
        let (polled, sent) = tokio::join!(self.poll(&start, wait), later);
        sent?;
        expect(payloads(&polled?) == ["first", "second"], "the poll must wait for both messages")?;
        let started = Instant::now();
        let nothing = PollOptions::wait(Duration::from_millis(300).into());
        let polled = self.poll(&PollingStrategy::offset(end + 2), nothing).await?;
        expect(polled.messages.is_empty(), "there is nothing to read")?;
        expect(started.elapsed() >= Duration::from_millis(300), "the poll did not wait")
    }

    async fn commit(&self) -> Outcome {
        let polled = self.poll(&PollingStrategy::first(), PollOptions { count: 1, ..Default::default() }).await?;
        let checkpoint = polled.checkpoint().ok_or("no checkpoint")?;
        self.client.store_consumer_position(&self.reader, &self.stream, &self.topic, &checkpoint).await?;
        let committing = PollOptions { count: 1, commit: CommitPolicy::OnRead, ..Default::default() };
        let next = self.poll(&PollingStrategy::next(), committing).await?;
        expect(payloads(&next) == ["b"], "the next message is b")?;
        let stored = self
            .client
            .get_consumer_offset(&self.reader, &self.stream, &self.topic, Some(PARTITION))
            .await?;
        expect(stored.is_some_and(|offset| offset.stored_offset == 1), "the poll must store offset 1")
    }

    async fn update_and_reset(&self) -> Outcome {
        let expiry = IggyExpiry::ExpireDuration(Duration::from_secs(7200).into());
        let update = TopicUpdateOptions { message_expiry: Some(expiry), ..Default::default() };
        self.client.update_topic(&self.stream, &self.topic, &update).await?;
        expect(self.details().await?.resolved_options().message_expiry == expiry, "the expiry did not change")?;
        let reset = TopicUpdateOptions {
            reset: BTreeSet::from([OptionKey::MessageExpiry]),
            ..Default::default()
        };
        self.client.update_topic(&self.stream, &self.topic, &reset).await?;
        let options = self.details().await?.options;
        let key = OptionKey::MessageExpiry.into();
        expect(options.get(&key).is_some_and(|option| !option.explicit), "the expiry was not reset")
    }

    async fn meet_the_fence(&self) -> Outcome {
        let before = self.poll(&PollingStrategy::first(), PollOptions::default()).await?;
        let checkpoint = before.checkpoint().ok_or("no checkpoint")?;
        self.client.delete_partitions(&self.stream, &self.topic, 1).await?;
        self.client.create_partitions(&self.stream, &self.topic, 1).await?;
        let fenced = self.poll(&before.continuation(), PollOptions::default()).await;
        expect(matches!(fenced, Err(IggyError::HistoryUnavailable)), "an old reader must be refused")?;
        // The client still has the old context. It must be refused, read the new one and send again, once.
        expect(self.send(&Partitioning::partition_id(PARTITION), &["new"]).await? == 0, "not at offset 0")?;
        let stored =
            self.client.store_consumer_position(&self.reader, &self.stream, &self.topic, &checkpoint).await;
        expect(matches!(stored, Err(IggyError::HistoryUnavailable)), "an old checkpoint must be refused")?;
        let polled = self.poll(&PollingStrategy::first(), PollOptions::default()).await?;
        expect(payloads(&polled) == ["new"], "only the new message must be there")
    }

    async fn delete(&self) -> Outcome {
        self.client.delete_topic(&self.stream, &self.topic).await?;
        self.client.delete_stream(&self.stream).await?;
        expect(self.client.get_stream(&self.stream).await?.is_none(), "the stream is still there")?;
        self.client.logout_user().await?;
        Ok(())
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [url, user, password] = arguments.as_slice() else {
        eprintln!("usage: keptlog-iggy-check URL USER PASSWORD");
        return ExitCode::from(2);
    };
    let check = match Check::new(url, user, password) {
        Ok(check) => check,
        Err(error) => {
            eprintln!("{url}: {error}");
            return ExitCode::from(2);
        }
    };
    let mut failed = 0;
    let mut passed = 0;
    macro_rules! steps {
        ($($name:literal => $step:ident),+ $(,)?) => {
            $(match check.$step().await {
                Ok(()) => {
                    passed += 1;
                    println!("ok      {}", $name);
                }
                Err(error) => {
                    failed += 1;
                    println!("FAILED  {}: {error}", $name);
                }
            })+
        };
    }
    steps! {
        "log in" => log_in,
        "read nodes, options and statistics" => describe,
        "create a stream" => create_stream,
        "create topics with and without options" => create_topics,
        "create a topic with a fixed number of partitions" => create_fixed_topic,
        "produce to a partition, balanced and by key" => produce,
        "poll at once and continue" => poll_at_once,
        "poll and wait for two messages" => poll_waiting,
        "store offsets, also with a poll" => commit,
        "update an option and reset it" => update_and_reset,
        "be refused after the partition was created again" => meet_the_fence,
        "delete the topic and the stream" => delete,
    }
    println!("{passed} passed, {failed} failed");
    if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
