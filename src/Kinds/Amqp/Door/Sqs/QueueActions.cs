using System.Buffers.Text;
using System.Text;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The actions that create, find, tag and delete queues.</summary>
internal static class QueueActions
{
    /// <summary>How the name of a FIFO queue ends.</summary>
    public const string FifoSuffix = ".fifo";

    private const int MaxListed = 1000;

    public static async ValueTask CreateAsync(SqsCall call)
    {
        string name = call.Input.Text("QueueName") ?? throw SqsErrors.Missing("QueueName");
        FieldTable attributes = QueueAttributes.Read(call);
        if (attributes[SqsAttributes.FifoQueue]?.Text != "true") { QueueAttributes.CheckStandard(attributes); }
        CheckName(name, attributes);
        List<(string, string?)> tags = [.. TagsOf(call.Input, "tags")];
        call.About(name);

        // Consumers create their queues when they start, and must be able to drain them.
        await call.DefineAsync(batch => batch.CreateQueue(name, attributes, tags)).ConfigureAwait(false);
        call.Output.Text("QueueUrl", call.UrlOf(name));
    }

    /// <summary>Throws unless a new queue with these attributes can have the name.</summary>
    public static void CheckName(string name, FieldTable attributes)
    {
        bool isFifo = attributes[SqsAttributes.FifoQueue]?.Text == "true";
        if (isFifo && !(name.Length <= 80 && name.EndsWith(FifoSuffix, StringComparison.Ordinal)
            && SqsText.IsWord(name.AsSpan()[..^FifoSuffix.Length])))
        {
            throw SqsErrors.Invalid("The name of a FIFO queue can only include alphanumeric characters, hyphens, or "
                + "underscores, must end with .fifo suffix and be 1 to 80 in length.");
        }

        if (!isFifo && !SqsText.IsWord(name))
        {
            throw SqsErrors.Invalid(
                "Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length");
        }
    }

    public static async ValueTask GetUrlAsync(SqsCall call)
    {
        string name = call.About(call.Input.Required("QueueName"));
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        call.Output.Text("QueueUrl", call.UrlOf(call.Queue(view, name).Name));
    }

    public static async ValueTask ListAsync(SqsCall call)
    {
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        List<string> urls = Page(call, view, call.Input.Text("QueueNamePrefix") ?? "", static _ => true);
        if (urls.Count > 0) { call.Output.Texts("QueueUrls", "QueueUrl", urls); }
    }

    public static async ValueTask ListSourcesAsync(SqsCall call)
    {
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        string name = call.Queue(view, call.QueueName()).Name;
        List<string> urls = Page(call, view, prefix: "", queue => new SqsAttributes(queue).DeadLetterQueue == name);
        call.Output.Texts("queueUrls", "QueueUrl", urls);
    }

    public static async ValueTask DeleteAsync(SqsCall call)
    {
        OpResult result = await call.RunAsync(batch => batch.DeleteQueue(call.QueueName())).ConfigureAwait(false);
        if (result.Numbers is [_, 0]) { throw SqsErrors.NoQueue(); }
    }

    public static async ValueTask PurgeAsync(SqsCall call) => await call.RunAsync(batch =>
    {
        batch.Purge(call.QueueName(), includesHidden: true);
        batch.CheckQueue(call.QueueName()); // It waits until the queue no longer counts the purged messages.
    }).ConfigureAwait(false);

    public static ValueTask TagAsync(SqsCall call) =>
        ChangeTagsAsync(call, [.. TagsOf(call.Input, "Tags")], static () => SqsErrors.Missing("Tags"));

    public static ValueTask UntagAsync(SqsCall call) => ChangeTagsAsync(
        call, call.Input.Texts("TagKeys").ConvertAll(static key => (TagKey(key), (string?)null)), InvalidTagKey);

    public static async ValueTask ListTagsAsync(SqsCall call)
    {
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        call.Output.Map("Tags", new SqsAttributes(call.Queue(view, call.QueueName())).Tags());
    }

    /// <summary>Validates a tag. A value of null removes it.</summary>
    public static (string, string?) Tag(string key, string? value) => value?.Length > 256
        ? throw SqsErrors.Invalid("Tag values must be between 0 and 256 characters in length.")
        : (TagKey(key), value);

    private static async ValueTask ChangeTagsAsync(
        SqsCall call, List<(string, string?)> tags, Func<AwsException> ifNone)
    {
        if (tags.Count == 0) { throw ifNone(); }
        await call.DefineAsync(batch => batch.ChangeQueue(call.QueueName(), default, tags)).ConfigureAwait(false);
    }

    private static IEnumerable<(string, string?)> TagsOf(Parameters input, string name) =>
        input.Pairs(name).Select(static tag => Tag(tag.Name, tag.Value.Value));

    private static string TagKey(string key) => key.Length is > 0 and <= 128 ? key : throw InvalidTagKey();

    private static AwsException InvalidTagKey() =>
        SqsErrors.Invalid("Tag keys must be between 1 and 128 characters in length.");

    // Writes the token of the next page, which is the name of its first queue.
    private static List<string> Page(SqsCall call, IReadView view, string prefix, Func<QueueDefinition, bool> matches)
    {
        int most = call.Input.Number("MaxResults", 1, MaxListed) ?? MaxListed;
        string from = call.Input.Text("NextToken") is not { Length: > 0 } token ? prefix
            : Base64Url.IsValid(token) ? Encoding.UTF8.GetString(Base64Url.DecodeFromChars(token))
            : throw SqsErrors.Invalid("NextToken", token, "No earlier call has returned it.");
        if (Encoding.UTF8.GetByteCount(from) > QueueLimits.NameBytes) { return []; }
        QueueRights rights = call.Rights(view);
        List<string> names =
        [
            .. QueueQueries.Queues(view, SqsCall.Host, from)
                .TakeWhile(queue => queue.Name.StartsWith(prefix, StringComparison.Ordinal))
                .Where(queue => queue.Owner == 0 && rights.MaySee(SqsCall.Host, queue.Name) && matches(queue))
                .Select(static queue => queue.Name).Take(most + 1),
        ];
        if (names.Count > most)
        {
            call.Output.Text("NextToken", Base64Url.EncodeToString(Encoding.UTF8.GetBytes(names[most])));
        }

        return [.. names.Take(most).Select(call.UrlOf)];
    }
}
