using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Conformance.Tests.Faults;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>kcat, a process for some records at a time. To the model a topic is a set: what was acknowledged is in it, and nothing twice.</summary>
internal sealed class KcatClients : IClients
{
    private const string Topic = "numbers";
    private const int Batch = 20;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly string _kcat = Tool.Find("kcat");
    private readonly Journal _journal;
    private readonly Recorder _recorder;
    private readonly string[] _doors;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _working;

    public KcatClients(Journal journal, string directory, IEnumerable<Door> doors)
    {
        _journal = journal;
        _recorder = new Recorder(Path.Combine(directory, "kafka.jsonl"), "set", [], journal.Clock);
        _doors = [.. doors.Select(static door => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{door.Kafka}"))];
        _working = Task.Run(WriteAsync);
    }

    public int? Answers => _recorder.Count(HistoryEventType.Ok);

    public async Task FinishAsync()
    {
        await _stop.CancelAsync();
        await _working;
        int process = _journal.NewProcess();
        _recorder.Write(process, HistoryEventType.Invoke, "read", Topic);
        string[] all = Tool.Run(_kcat, ["-C", "-b", _doors[0], "-t", Topic, "-o", "beginning", "-e", "-q"]).Succeeded().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        _recorder.Write(process, HistoryEventType.Ok, "read", Topic, new JsonArray([.. all.Select(static value => (JsonNode)value)]));
        _recorder.Dispose();
    }

    public void Dispose()
    {
        _stop.Cancel();
        _working.ContinueWith(static _ => { }, TaskScheduler.Default).Wait();
        _recorder.Dispose();
        _stop.Dispose();
    }

    private async Task WriteAsync()
    {
        for (int round = 0; !_stop.IsCancellationRequested; round++)
        {
            (int Process, string Value)[] records = [.. Enumerable.Range(round * Batch, Batch).Select(number => (_journal.NewProcess(), number.ToString(CultureInfo.InvariantCulture)))];
            foreach ((int process, string value) in records) { _recorder.Write(process, HistoryEventType.Invoke, "add", Topic, value); }
            Tool.Result sent = Tool.Run(
                _kcat, ["-P", "-b", _doors[round % _doors.Length], "-t", Topic, "-X", "enable.idempotence=true", "-X", "message.timeout.ms=30000"], string.Join('\n', records.Select(static record => record.Value)));
            foreach ((int process, string value) in records)
            {
                if (sent.ExitCode == 0) { _recorder.Write(process, HistoryEventType.Ok, "add", Topic, value); }
                else { _recorder.Write(process, HistoryEventType.Info, "add", Topic, value, more: [("error", sent.Error)]); }
            }

            await RealTime.PassAsync(Pause, CancellationToken.None);
        }
    }
}
