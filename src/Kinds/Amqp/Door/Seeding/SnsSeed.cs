using System.Net;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Machine;
using Quorate.Doors.Aws;
using Quorate.Doors.Seeding;
using Pairs = System.Collections.Generic.List<(string Name, string Value)>;

namespace Quorate.Amqp.Door.Seeding;

/// <summary>Translates the section <c>sns</c> of a seed file into requests of the API.</summary>
internal sealed class SnsSeed(QueueSeed seed)
{
    private string Region => seed.Keyspace.Source.Region;

    public void Read(SeedNode? section)
    {
        seed.Keyspace.Each(section?.List("topics"), Declare);
        seed.Keyspace.Each(section?.List("subscriptions"), Subscribe);
    }

    private static Pairs AttributesOf(SeedNode entry, Func<Pairs, FieldTable> check) =>
    [
        .. entry.Map("attributes").Select(one =>
        {
            QueueSeed.Checked(one.Value, () => check([(one.Name, one.Value.ToText())]));
            return (one.Name, one.Value.ToText());
        }),
    ];

    private static IEnumerable<(string, string)> Entries(Pairs attributes) => attributes.SelectMany(static (one, i) =>
        new[] { ($"Attributes.entry.{i + 1}.key", one.Name), ($"Attributes.entry.{i + 1}.value", one.Value) });

    // Returns null if a request that only reads does not find its topic or subscription.
    private async Task<SeedReply?> CallAsync(SeedLink link, string action, params Pairs fields)
    {
        Pairs all = [("Action", action), ("Version", "2010-03-31"), .. fields];
        var form = new FormUrlEncodedContent(all.Select(static one => KeyValuePair.Create(one.Name, one.Value)));
        HttpRequestMessage request = SeedLink.Request(HttpMethod.Post, "/", form);
        request.Headers.Add(AwsCall.RegionHeader, Region);
        SeedReply reply = await link.SendAsync(request).ConfigureAwait(false);
        return reply.Status == 404 && action.StartsWith("Get", StringComparison.Ordinal) ? null : reply.Check();
    }

    private static string Text(string xml, string name) =>
        WebUtility.HtmlDecode(SeedReply.Elements(xml, name).FirstOrDefault(""));

    private async Task<SeedState> CompareAsync(SeedLink link, string what, string? arn, Pairs wanted)
    {
        if (arn is null) { return SeedState.Missing; }
        SeedReply? reply = await CallAsync(link, $"Get{what}Attributes", ($"{what}Arn", arn)).ConfigureAwait(false);
        if (reply is null) { return SeedState.Missing; }
        Dictionary<string, string> actual = SeedReply.Elements(reply.Body, "entry")
            .ToDictionary(static one => Text(one, "key"), static one => Text(one, "value"));

        // The API shows a default in place of an empty Policy, and a scope only together with a filter.
        return wanted.Where(one => one is not ("Policy" or "FilterPolicyScope", ""))
            .Where(one => one.Name != "FilterPolicyScope" || actual.ContainsKey(one.Name))
            .Aggregate(SeedState.Same, (sum, one) => sum.Compare(
                one.Name, Normal(one.Name, actual.GetValueOrDefault(one.Name, "")), Normal(one.Name, one.Value)));

        static string Normal(string name, string value) =>
            name.EndsWith("Policy", StringComparison.Ordinal) && value.Length > 0
                ? JsonNode.Parse(value)!.ToJsonString()
                : value;
    }

    private async Task SetAsync(SeedLink link, string what, string? arn, Pairs wanted)
    {
        // Only the scope MessageBody allows a nested filter, so it is set before the filter.
        foreach ((string name, string value) in wanted.Where(static one => one.Name != "FifoTopic")
            .OrderBy(static one => one.Name != "FilterPolicyScope" ? 1 : one.Value == "MessageBody" ? 0 : 2))
        {
            Pairs fields = [($"{what}Arn", arn ?? ""), ("AttributeName", name), ("AttributeValue", value)];
            await CallAsync(link, $"Set{what}Attributes", fields).ConfigureAwait(false);
        }
    }

    private async Task<string?> FindAsync(SeedLink link, string topicArn, string queue)
    {
        for (string? token = ""; token is not null;)
        {
            Pairs fields = [("TopicArn", topicArn), ("NextToken", token)];
            SeedReply page = (await CallAsync(link, "ListSubscriptionsByTopic", fields).ConfigureAwait(false))!;
            string? found = SeedReply.Elements(page.Body, "member")
                .FirstOrDefault(one => SqsCall.NameInArn("Endpoint", Text(one, "Endpoint")) == queue);
            if (found is not null) { return Text(found, "SubscriptionArn"); }
            token = page.Element("NextToken");
        }

        return null;
    }

    private void Declare(SeedNode entry)
    {
        (string name, string arn) = (entry.Name, SqsSeed.ArnOf("sns", entry.Name, Region));
        if (!SnsCalls.IsTopicName(name))
        {
            throw entry.Error("the name of a topic has 1 to 256 letters, digits, hyphens or underscores");
        }

        Pairs given = AttributesOf(entry, one => SnsAttributes.OfTopic(name, one));
        if (SnsTopic.IsFifoName(name)) { given.Add(("FifoTopic", "true")); }
        FieldTable table = SnsAttributes.OfTopic(name, given);
        Pairs stored = given.ConvertAll(one => (one.Name, table[one.Name]?.Text ?? ""));
        var step = new SeedStep(entry, "topic", name)
        {
            Scope = SqsCall.Host,
            Settings = entry["attributes"]?.ToText() ?? "",
            Inspect = link => CompareAsync(link, "Topic", arn, stored),
            Create = link => CallAsync(link, "CreateTopic", [("Name", name), .. Entries(given)]),
            Update = link => SetAsync(link, "Topic", arn, given),
        };
        seed.Add(step, batch => batch.CreateTopic(name, table.With(SnsTopic.Arn, FieldValue.Of(arn)), []));
        SeedTags.Add(seed.Keyspace, step, ReadTagsAsync, WriteTagsAsync);

        async Task<IEnumerable<(string, string)>> ReadTagsAsync(SeedLink link)
        {
            SeedReply? reply = await CallAsync(link, "ListTagsForResource", ("ResourceArn", arn)).ConfigureAwait(false);
            return SeedReply.Elements(reply!.Body, "member")
                .Select(static one => (Text(one, "Key"), Text(one, "Value")));
        }

        Task WriteTagsAsync(SeedLink link, (string Key, string Value)[] tags) => CallAsync(
            link, "TagResource",
            [
                ("ResourceArn", arn),
                .. tags.SelectMany(static (one, i) =>
                    new[] { ($"Tags.member.{i + 1}.Key", one.Key), ($"Tags.member.{i + 1}.Value", one.Value) }),
            ]);
    }

    private void Subscribe(SeedNode entry)
    {
        const string What = "Subscription";
        SeedStep topic = seed.Keyspace.Require("topic", entry["topic"]!, SqsCall.Host);
        SeedStep queue = seed.Keyspace.Require("queue", entry["queue"]!, SqsCall.Host);
        string arn = SqsSeed.ArnOf("sns", topic.Name, Region);
        string endpoint = SqsSeed.ArnOf("sqs", queue.Name, Region);
        Pairs given = AttributesOf(entry, SnsAttributes.OfSubscription);
        FieldTable table = SnsAttributes.OfSubscription(given).With(SnsSubscription.Endpoint, FieldValue.Of(endpoint));
        Pairs stored = given.ConvertAll(one => (one.Name, table[one.Name]?.Text ?? ""));
        var step = new SeedStep(entry, "subscription", $"of {queue.Name} to {topic.Name}")
        {
            Scope = SqsCall.Host,
            Needs = [topic, queue],
            After = seed.Keyspace.Find("queue", table[SnsSubscription.DeadLetterQueue]?.Text ?? "", SqsCall.Host),
            Settings = entry["attributes"]?.ToText() ?? "",
            Inspect = async link => await CompareAsync(
                link, What, await FindAsync(link, arn, queue.Name).ConfigureAwait(false), stored).ConfigureAwait(false),
            Create = link => CallAsync(
                link, "Subscribe", [("TopicArn", arn), ("Protocol", "sqs"), ("Endpoint", endpoint), .. Entries(given)]),
            Update = async link => await SetAsync(
                link, What, await FindAsync(link, arn, queue.Name).ConfigureAwait(false), given).ConfigureAwait(false),
        };
        seed.Add(step, batch => batch.Subscribe(topic.Name, queue.Name, table));
    }
}
