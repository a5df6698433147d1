using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Records;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

// Clients that most workloads have: who sends, who reads, and how it is noted.
public abstract partial record KafkaWorkload
{
    private const int MostOpen = 12;

    /// <summary>Sends to the topic, as an idempotent producer with several batches on their way.</summary>
    private protected void Produce(SimCluster cluster, Prng random, long end)
    {
        var client = new SimKafkaClient(cluster.KafkaOf(Shard), random.Split(1), Patience);
        var producer = new SimProducer(cluster, client, random.Split(2), Topic, end);
        int sent = 0;
        Later(cluster, random, end, Init);

        void Init() => client.Ask(22, 1, WriteInit, answer =>
        {
            if (answer is not null && ReadInit(answer) is { Error: StreamError.None } given) { producer.Begin(given.Producer, given.Epoch); }
            Rest();
            Later(cluster, random, end, producer.Id < 0 ? Init : Send);
        });

        void Send()
        {
            if (producer.Open < MostOpen)
            {
                int first = sent;
                Sending sending = NewSending(cluster, random.Below(Keys), 1 + random.Below(3), i => [("by", producer.Id), ("number", first + i)]);
                sent += sending.Records.Count;
                Later(cluster, random, end, Send); // It does not wait for the answer.
                producer.Send(sending.Place, sending.Records, offset =>
                {
                    sending.Offset = offset!.Value;
                    if (offset >= 0) { sending.Ok(); }
                    else { sending.Forget(); }
                    Rest();
                });
                return;
            }

            Rest();
            Later(cluster, random, end, Send);
        }
    }

    /// <summary>Reads a partition from its beginning to the end of the run, from any node.</summary>
    private protected void Consume(SimCluster cluster, Prng random, long end, bool isCommitted)
    {
        var client = new SimKafkaClient(cluster.KafkaOf(Shard), random.Split(1), Patience);
        int place = random.Below(Keys);
        int process = NewProcess();
        long position = 0;
        NoteAssigned(cluster, process, place, position);
        Later(cluster, random, end, Go);

        void Go() => Poll(cluster, random, client, process, place, position, isCommitted, consumed =>
        {
            position = consumed?.Next ?? position;
            Rest();
            Later(cluster, random, end, Go);
        });
    }

    /// <summary>Asks for what follows in a partition of the topic, and waits for it now and then.</summary>
    private protected void Poll(SimCluster cluster, Prng random, SimKafkaClient client, int process, int place, long position, bool isCommitted, Action<ConsumedRecords?> done)
    {
        History.Add(HistoryEvent.Create(process, HistoryEventType.Invoke, "poll", cluster.Now, KeyOf(Topic, place)));
        int waitMillis = random.Chance(1, 2) ? 0 : random.Below(1_000);
        SimConsumer.Fetch(cluster, client, Topic, place, position, isCommitted, 100 + random.Below(5_000), waitMillis, consumed =>
        {
            if (consumed is null) { History.Add(HistoryEvent.Create(process, HistoryEventType.Fail, "poll", cluster.Now, KeyOf(Topic, place))); }
            else { History.Add(HistoryEvent.Create(process, HistoryEventType.Ok, "poll", cluster.Now, KeyOf(Topic, place), extraFields: ("records", Json(consumed)))); }
            done(consumed);
        });
    }

    /// <summary>From now on a process reads a partition of the topic from there.</summary>
    private protected void NoteAssigned(SimCluster cluster, int process, int place, long offset, params ReadOnlySpan<(string, JsonNode?)> more)
    {
        History.Add(HistoryEvent.Create(process, HistoryEventType.Invoke, "assign", cluster.Now, KeyOf(Topic, place), extraFields: [("offset", offset), .. more]));
        History.Add(HistoryEvent.Create(process, HistoryEventType.Ok, "assign", cluster.Now, KeyOf(Topic, place)));
    }

    /// <summary>Notes records that are about to be sent, each with a value of its own.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="place">The partition.</param>
    /// <param name="count">How many.</param>
    /// <param name="more">What the model is to know of each, by its number.</param>
    /// <param name="topic">The topic, if it is not the usual one.</param>
    private protected Sending NewSending(SimCluster cluster, int place, int count, Func<int, (string, JsonNode?)[]> more, string? topic = null)
    {
        var records = new StreamRecord[count];
        var sends = new HistoryOperation[count];
        for (int i = 0; i < count; i++)
        {
            int value = ++_values;
            records[i] = new StreamRecord(null, Encoding.ASCII.GetBytes(value.ToString(CultureInfo.InvariantCulture))) { Time = cluster.Now / 1000 };
            History.Add(HistoryEvent.Create(_processes++, HistoryEventType.Invoke, "send", cluster.Now, KeyOf(topic ?? Topic, place), value, extraFields: more(i)));
            sends[i] = History.Operations[^1];
        }

        return new Sending(this, cluster, place, records, sends);
    }

    private static void WriteInit(WireWriter to)
    {
        to.String(null);
        to.Int32(60_000);
    }

    private static (StreamError Error, long Producer, short Epoch) ReadInit(WireReader answer)
    {
        answer.Int32();
        return ((StreamError)answer.Int16(), answer.Int64(), answer.Int16());
    }

    private static JsonArray Json(ConsumedRecords consumed) =>
        new([.. consumed.Records.Select(static record => new JsonArray(record.Offset, int.Parse(record.Value!.Value.Span, CultureInfo.InvariantCulture)))]);

    /// <summary>Records on their way.</summary>
    private protected sealed class Sending(KafkaWorkload workload, SimCluster cluster, int place, StreamRecord[] records, HistoryOperation[] sends)
    {
        /// <summary>The partition.</summary>
        public int Place => place;

        /// <summary>What is sent.</summary>
        public IReadOnlyList<StreamRecord> Records => records;

        /// <summary>The offset of the first, once it is known.</summary>
        public long Offset { get; set; } = -1;

        /// <summary>They are there.</summary>
        public void Ok() => End(HistoryEventType.Ok);

        /// <summary>They are not there, and never will be.</summary>
        public void Fail() => End(HistoryEventType.Fail);

        /// <summary>Nobody knows.</summary>
        public void Forget() => End(HistoryEventType.Info);

        private void End(HistoryEventType type)
        {
            for (int i = 0; i < sends.Length; i++)
            {
                (string, JsonNode?)[] more = type == HistoryEventType.Ok ? [("offset", Offset + i)] : [];
                workload.History.Add(
                    HistoryEvent.Create(sends[i].Process, type, "send", cluster.Now, extraFields: more));
            }
        }
    }
}
