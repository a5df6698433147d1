using System.Buffers.Binary;
using System.Text;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Aws;
using Quorate.Node.Logging;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>What the handlers of SNS share: names, and the lists and maps of its forms.</summary>
internal static class SnsCalls
{
    private const int PageSize = 100;
    private const int MaxArnLength = 512;

    private static readonly string[] ArnParameters = ["TopicArn", "TargetArn", "ResourceArn"];

    /// <summary>Returns the items of a list.</summary>
    public static List<Parameters> Members(this Parameters input, string name) =>
        input.Field(name)?.Items(name, "member") ?? [];

    /// <summary>Returns the entries of a map.</summary>
    public static List<Parameters> MapEntries(this Parameters input, string name) =>
        input.Field(name)?.Items(name, "entry") ?? [];

    /// <summary>Returns the attributes that a request sets.</summary>
    public static List<(string Name, string Value)> GivenAttributes(this SqsCall call) =>
        call.Action!.Name is "SetTopicAttributes" or "SetSubscriptionAttributes"
            ? [(call.Input.Required("AttributeName"), call.Input.Text("AttributeValue") ?? "")]
        : call.Action.Name is "CreateTopic" or "Subscribe"
            ? call.Input.MapEntries("Attributes")
                .ConvertAll(static one => (one.Required("key"), one.Text("value") ?? ""))
        : [];

    /// <summary>True if a topic can have this name.</summary>
    public static bool IsTopicName(string name) => name.Length <= SnsTopic.MaxNameLength
        && Ascii.IsValid(name) && SqsText.ForbiddenInName(name) is null
        && name.Split('.') is [not ""] or [not "", "fifo"];

    /// <summary>Returns the name in a topic's ARN, or null. Any region and account name the same topic.</summary>
    public static string? TopicIn(string arn) =>
        arn.Length <= MaxArnLength && arn.Split(':') is ["arn", _, "sns", _, _, var name] && IsTopicName(name)
            ? name
            : null;

    /// <summary>Notes the topic that a parameter names, and returns its name.</summary>
    public static string TopicName(this SqsCall call, string parameter = "TopicArn") =>
        call.AboutTopic(TopicIn(call.Arn(parameter)) ?? throw SnsErrors.Invalid(parameter));

    /// <summary>Refuses a topic's ARN of another region than the client's, as Amazon does.</summary>
    /// <remarks>
    /// A topic from a seed or from an earlier release is exempt. Its clients did not choose the region of its ARN, or
    /// were free to use any.
    /// </remarks>
    public static async ValueTask CheckRegionAsync(this SqsCall call)
    {
        foreach (string parameter in ArnParameters)
        {
            if (call.Input.Text(parameter) is not { } arn || TopicIn(arn) is not { } name) { continue; }
            (string given, string signed) = (arn.Split(':')[3], call.Region);
            if (given == signed || !AmazonRegions.Contains(signed) || SignatureV4.CredentialOf(call.Head) is null)
            {
                continue;
            }

            using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
            if (call.Rights(view).MaySee(SqsCall.Host, name) && SnsTopic.Find(view, name)?[SnsTopic.Regional] != "")
            {
                call.AboutTopic(name);
                throw SnsErrors.Invalid(parameter);
            }
        }
    }

    /// <summary>Returns a parameter that must have the elements of an ARN.</summary>
    public static string Arn(this SqsCall call, string parameter)
    {
        string arn = call.Input.Text(parameter)
            ?? throw SnsErrors.Invalid(parameter, "no value for required parameter");
        int count = arn.AsSpan().Count(':') + 1;
        return count >= 6
            ? arn
            : throw SnsErrors.Invalid(parameter, $"An ARN must have at least 6 elements, not {count}");
    }

    /// <summary>Returns the id in a UUID, or 0 if the server has not issued it, or null for another text.</summary>
    public static long? IdOf(string text)
    {
        if (text.Length != 36 || !Guid.TryParse(text, out Guid uuid)) { return null; }
        byte[] bytes = uuid.ToByteArray(bigEndian: true);
        long id = BinaryPrimitives.ReadInt64BigEndian([.. bytes.AsSpan(0, 4), .. bytes.AsSpan(12)]);
        return id > 0 && SnsSubscription.TextOf(id) == text ? id : 0;
    }

    /// <summary>Returns the ARN of a topic.</summary>
    public static string TopicArn(this SqsCall call, string name) =>
        $"arn:aws:sns:{call.Region}:{SqsCall.Account}:{name}";

    /// <summary>Returns a topic that the caller may see.</summary>
    public static SnsTopic VisibleTopic(this SqsCall call, IReadView view, string name) =>
        call.Rights(view).MaySee(SqsCall.Host, name)
            ? SnsTopic.Find(view, name) ?? throw SnsErrors.Missing("Topic")
            : throw new AwsException(
                AwsException.AccessDenied, $"User: {call.Caller.Name} is not authorized to read the topic {name}");

    /// <summary>Writes the attributes of a topic or a subscription. The first of two with one name counts.</summary>
    public static void WriteAttributes(this SqsOutput output, IEnumerable<(string Name, string Value)> attributes) =>
        output.Wrapped("Attributes", "entry", attributes.DistinctBy(static one => one.Name), one =>
        {
            output.Text("key", one.Name);
            output.Text("value", one.Value);
        });

    /// <summary>Writes a page of a list, and the token of the first item that is left.</summary>
    public static void WritePage<T>(
        this SqsOutput output, string name, IEnumerable<T> items, Func<T, string> tokenOf, Action<T> write)
    {
        List<T> page = [.. items.Take(PageSize + 1)];
        output.Wrapped(name, "member", page.Take(PageSize), write);
        if (page.Count > PageSize) { output.Text("NextToken", tokenOf(page[^1])); }
    }

    /// <summary>Describes a change of a topic or a subscription for the audit log.</summary>
    public static IEnumerable<LogField> Changes(SqsCall call) =>
    [
        .. call.Action!.Name switch
        {
            "Subscribe" => [new("destination", SqsErrors.Quote(call.Input.Required("Endpoint")))],
            "Unsubscribe" or "SetSubscriptionAttributes" =>
                [new("subscription", call.Input.Required("SubscriptionArn"))],
            _ => Array.Empty<LogField>(),
        },
        .. call.GivenAttributes()
            .Select(static one => new LogField("settings", SqsErrors.Quote($"{one.Name}={one.Value}"))),
    ];
}
