using System.Security;
using System.Text;
using System.Text.Json;
using Quorate.Doors.Seeding;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Door.Cors;
using Quorate.S3.Door.Lifecycle;
using Quorate.S3.Door.Locks;
using Quorate.S3.Door.Notifications;

namespace Quorate.S3.Door.Seeding;

/// <summary>Translates the settings of a bucket into the documents that the API would return for them.</summary>
/// <param name="seed">Gets the steps.</param>
/// <param name="entry">The bucket.</param>
internal sealed class BucketSettingSeed(KeyspaceSeed seed, SeedNode entry)
{
    /// <summary>Adds the steps, and returns the one that the bucket's objects need.</summary>
    public SeedStep AddAfter(SeedStep bucket)
    {
        SeedStep last = bucket;
        last = Add(last, "tags", "tagging", TagsOf);
        last = Add(last, "cors", "cors", CorsOf);
        last = Add(last, "ownership", "ownershipControls", OwnershipOf);
        last = Add(last, "objectLock", "object-lock", LockOf);
        last = Add(last, "lifecycle", "lifecycle", LifecycleOf);

        // The seed's own uploads must neither be refused nor send events.
        Add(bucket, "publicAccessBlock", "publicAccessBlock", BlockOf, followsData: true);
        Add(bucket, "policy", "policy", PolicyOf, followsData: true);
        Add(bucket, "notifications", "notification", NotificationsOf, followsData: true);
        return last;
    }

    // In Amazon's XML, a list such as Rules is a repetition of its singular.
    private static string XmlOf(string name, SeedNode value) => value.Kind switch
    {
        JsonValueKind.Null => "",
        JsonValueKind.Array => string.Concat(value.Items.Select(one => XmlOf(name.TrimEnd('s'), one))),
        JsonValueKind.Object =>
            Element(name, string.Concat(value.Fields.Select(static one => XmlOf(one.Name, one.Value)))),
        _ => Element(name, SecurityElement.Escape(value.Text)),
    };

    private static string Element(string name, string content) => name.Length > 0 && name.All(char.IsAsciiLetter)
        ? $"<{name}>{content}</{name}>"
        : throw XmlInput.Malformed($"There is no field '{name}'.");

    // The field for the topics of another service begins with that service's name.
    private static string? ServiceOf(string field) => field switch
    {
        "queue" => "sqs",
        "topic" => "sns",
        _ => field.EndsWith("Topic", StringComparison.Ordinal) ? field[..^"Topic".Length] : null,
    };

    private static XmlInput Parse(string xml) => XmlInput.Parse(Encoding.UTF8.GetBytes(xml));

    private static string Text(XmlOutput xml) => Encoding.UTF8.GetString(xml.Finish().Span);

    private static string TagsOf(SeedNode tags)
    {
        var xml = new XmlOutput("TagSet");
        foreach ((string key, SeedNode value) in tags.Fields)
        {
            xml.Open("Tag").Add("Key", key).Add("Value", value.Text).Close();
        }

        return Text(TagSets.ToXml(TagSets.OfNewBucket(Parse(Text(xml)))));
    }

    private static string OwnershipOf(SeedNode value) =>
        Text(new XmlOutput("OwnershipControls").Open("Rule").Add("ObjectOwnership", value.Text));

    private static string BlockOf(SeedNode value) => Text(Enum.GetValues<PublicAccessBlock>().Aggregate(
        new XmlOutput("PublicAccessBlockConfiguration"),
        (xml, setting) => xml.Add($"{setting}", (value.IsScalar ? value : value[$"{setting}"])?.Flag == true)));

    private string LockOf(SeedNode value)
    {
        if (entry["versioning"]?.Flag != true) { throw value.Error("'objectLock' needs 'versioning: true'"); }
        XmlOutput xml = new XmlOutput("ObjectLockConfiguration").Add("ObjectLockEnabled", "Enabled");
        if (value.Fields.Count > 0)
        {
            xml.Open("Rule").Open("DefaultRetention").Add("Mode", value["Mode"]?.Text)
                .Add("Days", value["Days"]?.NumberText).Add("Years", value["Years"]?.NumberText);
        }

        string text = Text(xml);
        LockHandlers.ReadConfiguration(Parse(text));
        return text;
    }

    // The value is a list of rules, the whole configuration as the AWS tools take it, or a file with either.
    private XmlInput RulesOf(SeedNode value, string root, string list)
    {
        SeedNode all = seed.Resolve(value);
        return (all[list] ?? all) is { Kind: JsonValueKind.Array } rules
            ? Parse(Element(root, XmlOf(list, rules)))
            : throw all.Error($"this must be a list of rules, or a mapping with '{list}'");
    }

    private string CorsOf(SeedNode value)
    {
        XmlInput rules = RulesOf(value, CorsRule.Root, "CORSRules");
        foreach (XmlInput rule in rules.Children)
        {
            rule.Only("ID", "AllowedOrigin", "AllowedMethod", "AllowedHeader", "ExposeHeader", "MaxAgeSeconds");
        }

        return Text(CorsRule.WriteAll(CorsRule.ReadAll(rules)));
    }

    private string LifecycleOf(SeedNode value) =>
        Encoding.UTF8.GetString(LifecycleXml.Canonical(RulesOf(value, LifecycleXml.Root, "Rules")));

    private string PolicyOf(SeedNode value)
    {
        string json = value.Text.TrimStart().StartsWith('{') ? value.Text : seed.Resolve(value).ToText();
        PolicyParser.Parse(Encoding.UTF8.GetBytes(json), entry.Name);
        return json;
    }

    private string NotificationsOf(SeedNode rules)
    {
        (XmlOutput request, XmlOutput response) = (new(NotificationXml.Root), new(NotificationXml.Root));
        foreach (SeedNode rule in rules.Items)
        {
            if (rule.Fields.Where(static one => ServiceOf(one.Name) is not null).ToArray()
                is not [(string field, SeedNode name)])
            {
                throw rule.Error("a notification needs exactly one of 'queue', 'topic' and 'kafkaTopic'");
            }

            (string service, string element) = (ServiceOf(field)!, field == "queue" ? "Queue" : "Topic");
            if (field is "queue" or "topic" && name.Text.EndsWith(".fifo", StringComparison.Ordinal))
            {
                throw name.Error($"as in Amazon S3, a FIFO {field} cannot receive notifications");
            }

            seed.Source.Expect(service, field == "queue" ? field : "topic", name);
            request.Open($"{element}Configuration").Add("Id", rule["id"]?.Text)
                .Add(element, $"arn:aws:{service}:{seed.Source.Region}:000000000000:{name.Text}");
            IEnumerable<string> events = rule["events"]?.Items.Select(static one => one.Text) ?? ["s3:ObjectCreated:*"];
            foreach (string one in events) { request.Add("Event", one); }
            request.Open("Filter").Open("S3Key");
            foreach (string part in ((string[])["prefix", "suffix"]).Where(part => rule[part] is not null))
            {
                request.Open("FilterRule").Add("Name", part).Add("Value", rule[part]!.Text).Close();
            }

            request.Close().Close().Close();
        }

        new NotificationXml(static service => service, user: "", request: "seed").Read(Parse(Text(request)), response);
        return Text(response);
    }

    private SeedStep Add(
        SeedStep needed, string field, string resource, Func<SeedNode, string> translate, bool followsData = false)
    {
        if (entry[field] is not { } value || value is { IsScalar: false, Items: [], Fields: [] }) { return needed; }
        if (field == "objectLock" && value is { IsScalar: true, Flag: false }) { return needed; }
        (string document, string path) = (Translate(), $"/{entry.Name}?{resource}");
        return seed.Add(new(value, $"{field} setting", $"of {entry.Name}")
        {
            Needs = [needed],
            FollowsData = followsData,
            Settings = document,
            Inspect = InspectAsync,
            Create = PutAsync,
            Update = PutAsync,
        });

        string Translate()
        {
            try { return translate(value); }
            catch (S3Exception e) { throw value.Error($"'{field}': {e.Message}"); }
        }

        async Task<SeedState> InspectAsync(SeedLink link)
        {
            SeedReply reply = await link.SendAsync(SeedLink.Request(HttpMethod.Get, path)).ConfigureAwait(false);
            if (reply.Status != 404 && reply.Check().Body == document) { return SeedState.Same; }
            bool mayDelete = field == "lifecycle" && (await link
                .SendAsync(SeedLink.Request(HttpMethod.Get, $"/{entry.Name}?versions&max-keys=1"))
                .ConfigureAwait(false)).Check().Element("Key") is not null;
            return reply.Status == 404 && !mayDelete
                ? SeedState.Missing
                : new(true, "it differs from the file") { MayDelete = mayDelete };
        }

        async Task PutAsync(SeedLink link)
        {
            HttpRequestMessage request = SeedLink.Request(HttpMethod.Put, path, new StringContent(document));

            // Otherwise each test would find S3's test event in its queue.
            request.Headers.Add("x-amz-skip-destination-validation", "true");
            (await link.SendAsync(request).ConfigureAwait(false)).Check();
        }
    }
}
