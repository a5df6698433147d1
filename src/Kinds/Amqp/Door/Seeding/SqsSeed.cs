using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Machine;
using Quorate.Doors.Seeding;

namespace Quorate.Amqp.Door.Seeding;

/// <summary>Translates the section <c>sqs</c> of a seed file into requests of the API.</summary>
internal sealed class SqsSeed(QueueSeed seed)
{
    private readonly HashSet<SeedNode> _begun = [];

    /// <summary>Returns an ARN. The server takes the same name in any region for the same resource.</summary>
    public static string ArnOf(string service, string name, string region = "us-east-1") =>
        $"arn:aws:{service}:{region}:{SqsCall.Account}:{name}";

    public void Read(SeedNode? section) =>
        seed.Keyspace.Each(section?.List("queues"), entry => Declare(entry, section!.List("queues")));

    private static JsonObject AttributesOf(SeedNode entry)
    {
        JsonObject attributes = [];
        foreach ((string name, SeedNode value) in entry.Map("attributes"))
        {
            QueueSeed.Checked(value, () => Stored(name, value.ToText()));
            attributes[name] = value.ToText();
        }

        if (entry.Name.EndsWith(QueueActions.FifoSuffix, StringComparison.Ordinal))
        {
            attributes[SqsAttributes.FifoQueue] ??= "true";
        }
        else if (attributes[SqsAttributes.FifoQueue] is { } flag && Stored(SqsAttributes.FifoQueue, $"{flag}") == "")
        {
            attributes.Remove(SqsAttributes.FifoQueue); // CreateQueue refuses it for a standard queue.
        }

        (SeedNode? target, SeedNode? count) = (entry["deadLetterQueue"], entry["maxReceiveCount"]);
        if (target is null && count is null) { return attributes; }
        if (target is null || count is null || attributes.ContainsKey(SqsAttributes.RedrivePolicy))
        {
            throw entry.Error("'deadLetterQueue' and 'maxReceiveCount' go together, in place of a RedrivePolicy");
        }

        attributes[SqsAttributes.RedrivePolicy] = new JsonObject
        {
            ["deadLetterTargetArn"] = ArnOf("sqs", target.Text),
            ["maxReceiveCount"] = count.Number,
        }.ToJsonString();
        return attributes;
    }

    private static string Stored(string name, string value) => QueueAttributes.Store(name, value, isEncrypted: true);

    // A dead-letter queue may come later in the file, but must be created first.
    private void Declare(SeedNode entry, IReadOnlyList<SeedNode> all)
    {
        if (!_begun.Add(entry)) { return; }
        (string name, JsonObject attributes) = (entry.Name, AttributesOf(entry));
        FieldTable table = QueueSeed.Checked(entry, () =>
        {
            FieldTable read = SqsAttributes.Table(attributes.Select(one => (one.Key, Stored(one.Key, $"{one.Value}"))));
            QueueActions.CheckName(name, read);
            return read;
        });
        SeedStep? deadLetters = null;
        if (table[SqsAttributes.RedrivePolicy]?.Text?.Split('\n') is [_, var target])
        {
            seed.Keyspace.Each(all.Where(one => one.Name == target), one => Declare(one, all));
            deadLetters = seed.Keyspace.Find("queue", target, SqsCall.Host) ?? throw (entry["deadLetterQueue"] ?? entry)
                .Error($"the file declares no valid queue '{target}' that can take the dead letters of {name}");
        }

        // A valid name needs no escapes.
        (string json, string url) = (attributes.ToJsonString(), $"\"QueueUrl\":\"/{SqsCall.Account}/{name}\"");
        attributes.Remove(SqsAttributes.FifoQueue);
        var step = new SeedStep(entry, "queue", name)
        {
            Scope = SqsCall.Host,
            Settings = json,
            After = deadLetters,
            NeedsEncryption = table["SqsManagedSseEnabled"]?.Text == "true",
            Inspect = InspectAsync,
            Create = link => CallAsync(link, "CreateQueue", $"\"QueueName\":\"{name}\"", json),
            Update = link => CallAsync(link, "SetQueueAttributes", url, attributes.ToJsonString()),
        };
        seed.Add(step, batch => batch.CreateQueue(name, table));
        SeedTags.Add(seed.Keyspace, step, ReadTagsAsync, WriteTagsAsync);
        MessageSeed.AddForSqs(seed.Keyspace, step);

        async Task<IEnumerable<(string, string)>> ReadTagsAsync(SeedLink link)
        {
            SeedReply reply = await link.PostAsync("AmazonSQS.ListQueueTags", $"{{{url}}}").ConfigureAwait(false);
            return (reply.Json["Tags"]?.AsObject() ?? []).Select(static one => (one.Key, $"{one.Value}"));
        }

        async Task WriteTagsAsync(SeedLink link, (string Key, string Value)[] tags)
        {
            var map = new JsonObject(tags.Select(static one => KeyValuePair.Create(one.Key, (JsonNode?)one.Value)));
            string request = $"{{{url},\"Tags\":{map.ToJsonString()}}}";
            (await link.PostAsync("AmazonSQS.TagQueue", request).ConfigureAwait(false)).Check();
        }

        async Task<SeedState> InspectAsync(SeedLink link)
        {
            SeedReply reply = await link
                .PostAsync("AmazonSQS.GetQueueAttributes", $"{{{url},\"AttributeNames\":[\"All\"]}}")
                .ConfigureAwait(false);
            if (reply.Is("QueueDoesNotExist")) { return SeedState.Missing; }
            (JsonNode found, SeedState state) = (reply.Json["Attributes"]!, SeedState.Same);
            foreach ((string key, FieldValue value) in table.Fields())
            {
                string actual = $"{found[key]}";
                bool isSame = actual.Length == 0 ? value.Text is "" or "false"
                    : actual == value.Text || (actual[0] == '{' && Stored(key, actual) == value.Text);
                state = state.Compare(
                    key, actual, isSame ? null : attributes[key]?.ToString() ?? value.Text,
                    isFixed: key == SqsAttributes.FifoQueue, mayDelete: key == "MessageRetentionPeriod");
            }

            return state;
        }

        static async Task CallAsync(SeedLink link, string action, string queue, string values) =>
            (await link.PostAsync($"AmazonSQS.{action}", $"{{{queue},\"Attributes\":{values}}}").ConfigureAwait(false))
            .Check();
    }
}
