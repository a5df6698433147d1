using System.Globalization;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The actions that move dead letters back. A task's handle is its id and its queue's name.</summary>
internal static class MoveActions
{
    private const string Failure = "The destination of a message is unknown, full or forbidden.";

    public static async ValueTask StartAsync(SqsCall call)
    {
        string source = SourceOf(call);
        string target =
            call.Input.Text("DestinationArn") is { Length: > 0 } arn ? SqsCall.NameInArn("DestinationArn", arn) : "";
        int rate = call.Input.Number("MaxNumberOfMessagesPerSecond", 1, 500) ?? 0;
        OpResult result = await call.DefineAsync(batch => batch.StartMove(source, target, rate)).ConfigureAwait(false);
        call.Output.Text("TaskHandle", $"{result.Numbers[0]}-{source}");
    }

    public static async ValueTask ListAsync(SqsCall call)
    {
        (string source, int most) = (SourceOf(call), call.Input.Number("MaxResults", 1, 10) ?? 1);
        using IReadView view = await call.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false);
        SqsOutput output = call.Output;
        IEnumerable<MoveTask> tasks = MoveTasks.Of(view, call.Queue(view, source).Id).Take(most);
        output.List("Results", "ListMessageMoveTasksResultEntry", tasks, task =>
        {
            output.Text("TaskHandle", task.Status == MoveStatus.Running ? $"{task.Id}-{source}" : null);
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
        if (call.Input.Required("TaskHandle").Split('-', 2) is not [var number, var source]
            || !long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out long id))
        {
            throw new AwsException("ResourceNotFoundException", "The task does not exist.");
        }

        OpResult result = await call.RunAsync(batch => batch.CancelMove(call.About(source), id)).ConfigureAwait(false);
        call.Output.Number("ApproximateNumberOfMessagesMoved", result.Numbers[0]);
    }

    private static string SourceOf(SqsCall call) =>
        call.About(SqsCall.NameInArn("SourceArn", call.Input.Required("SourceArn")));
}
