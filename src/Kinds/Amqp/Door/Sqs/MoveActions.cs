using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The actions that move dead letters back.</summary>
internal static class MoveActions
{
    private const string Failure = "The destination of a message is unknown, full or forbidden.";
    private const string NotFound = nameof(SqsFault.ResourceNotFoundException);
    private const int MaxHandleLength = 4096;

    public static async ValueTask StartAsync(SqsCall call)
    {
        string source = SourceOf(call);
        string target =
            call.Input.Text("DestinationArn") is { Length: > 0 } arn ? SqsCall.NameInArn("DestinationArn", arn) : "";
        int rate = call.Input.Number("MaxNumberOfMessagesPerSecond", 1, 500) ?? 0;
        using (IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false))
        {
            QueueDefinition queue = Find(call, view, "SourceArn", source);
            if (target.Length > 0) { Find(call, view, "DestinationArn", target); }
            if (!IsDeadLetterQueue(view, queue))
            {
                throw SqsErrors.Invalid("Source queue must be configured as a Dead Letter Queue.");
            }
        }

        try
        {
            OpResult result = await call.DefineAsync(to => to.StartMove(source, target, rate)).ConfigureAwait(false);
            call.Output.Text("TaskHandle", HandleOf(call, result.Numbers[0], source));
        }
        catch (AwsException e) when (e.Code == nameof(SqsFault.UnsupportedOperation))
        {
            throw SqsErrors.Invalid(
                "There is already a task running. Only one active task is allowed for a source queue arn at a given "
                + "time.");
        }
    }

    public static async ValueTask ListAsync(SqsCall call)
    {
        (string source, int most) = (SourceOf(call), call.Input.Number("MaxResults", 1, 10) ?? 1);
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        SqsOutput output = call.Output;
        IEnumerable<MoveTask> tasks = MoveTasks.Of(view, Find(call, view, "SourceArn", source).Id).Take(most);
        output.List("Results", "ListMessageMoveTasksResultEntry", tasks, task =>
        {
            output.Text("TaskHandle", task.Status == MoveStatus.Running ? HandleOf(call, task.Id, source) : null);
            output.Text("Status", $"{task.Status}".ToUpperInvariant());
            output.Text("SourceArn", call.ArnOf(source));
            output.Text("DestinationArn", task.Target.Length > 0 ? call.ArnOf(task.Target) : null);
            output.Number("MaxNumberOfMessagesPerSecond", task.Rate > 0 ? task.Rate : null);
            output.Number("ApproximateNumberOfMessagesMoved", task.Moved);
            output.Number("ApproximateNumberOfMessagesToMove", task.Total);
            output.Text("FailureReason", task.Status == MoveStatus.Failed ? Failure : null);
            output.Number("StartedTimestamp", task.Started);
        });
    }

    public static async ValueTask CancelAsync(SqsCall call)
    {
        (long id, string source) = ParseHandle(call.Input.Required("TaskHandle"))
            ?? throw SqsErrors.Invalid("Value for parameter TaskHandle is invalid.");
        try
        {
            OpResult result = await call.RunAsync(to => to.CancelMove(call.About(source), id)).ConfigureAwait(false);
            call.Output.Number("ApproximateNumberOfMessagesMoved", result.Numbers[0]);
        }
        catch (AwsException e) when (e.Code is "QueueDoesNotExist" or NotFound)
        {
            throw e.Code == NotFound ? new(NotFound, "Task does not exist.") { Status = 404 } : Missing("SourceArn");
        }
    }

    // Members of release 5 know only the second form.
    private static string HandleOf(SqsCall call, long id, string source) =>
        call.Session.Keyspace.Node.Level >= FeatureLevel.AmazonQueueRules
            ? Convert.ToBase64String(Encoding.UTF8.GetBytes(
                new JsonObject { ["taskId"] = SnsSubscription.TextOf(id), ["sourceArn"] = call.ArnOf(source) }
                    .ToJsonString()))
            : $"{id}-{source}";

    private static (long Id, string Source)? ParseHandle(string handle)
    {
        if (handle.Split('-', 2) is [var number, var name]
            && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out long plain))
        {
            return (plain, name);
        }

        if (handle.Length > MaxHandleLength || !Base64.IsValid(handle)) { return null; }
        try
        {
            var fields = new JsonParameters(JsonElement.Parse(Convert.FromBase64String(handle)));
            return SnsCalls.IdOf(fields.Required("taskId")) is { } id
                && SqsCall.QueueIn(fields.Required("sourceArn")) is { } source
                    ? (id, source)
                    : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or AwsException)
        {
            return null;
        }
    }

    // A queue with dead letters from AMQP counts too.
    private static bool IsDeadLetterQueue(IReadView view, QueueDefinition queue) =>
        QueueQueries.Counts(view, queue.Id)!.ReadyDeadLetters > 0
        || QueueQueries.Queues(view, SqsCall.Host).Any(one => new SqsAttributes(one).DeadLetterQueue == queue.Name);

    private static QueueDefinition Find(SqsCall call, IReadView view, string parameter, string name)
    {
        try
        {
            return call.Queue(view, name);
        }
        catch (AwsException e) when (e.Code == "QueueDoesNotExist")
        {
            throw Missing(parameter);
        }
    }

    private static AwsException Missing(string parameter) =>
        new(NotFound, $"The resource that you specified for the {parameter} parameter doesn't exist.") { Status = 404 };

    private static string SourceOf(SqsCall call) =>
        call.About(SqsCall.NameInArn("SourceArn", call.Input.Required("SourceArn")));
}
