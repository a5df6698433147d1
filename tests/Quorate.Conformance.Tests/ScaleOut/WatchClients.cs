using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Checking.Checkers;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Faults;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>One <c>etcdctl watch</c> from beginning to end, while numbers are put through another member. To the model that is a log, and revisions are its offsets.</summary>
internal sealed class WatchClients : IClients
{
    private const string Key = "numbers";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly Journal _journal;
    private readonly Recorder _recorder;
    private readonly RunningTool _watch;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _writing;
    private long _lastRevision;

    public WatchClients(Journal journal, string directory, Door watched, Door written)
    {
        _journal = journal;
        _recorder = new Recorder(Path.Combine(directory, "watch.jsonl"), "log", [], journal.Clock);
        _watch = new RunningTool(Tool.Find("etcdctl"), "--endpoints", watched.Other.Authority, "--write-out=json", "watch", "--rev=1", Key);
        _writing = Task.Run(() => WriteAsync(written.Other));
    }

    public int? Answers => _recorder.Count(HistoryEventType.Ok);

    public async Task FinishAsync()
    {
        await _stop.CancelAsync();
        await _writing;
        (long Revision, string Value)[] seen = [];
        Eventually.True(() => (seen = Seen()).Length > 0 && seen[^1].Revision >= _lastRevision);
        int process = _journal.NewProcess();
        _recorder.Write(process, HistoryEventType.Invoke, "drain", Key);
        _recorder.Write(process, HistoryEventType.Ok, "drain", Key, more: [("records", new JsonArray([.. seen.Select(static one => (JsonNode)new JsonArray(one.Revision, one.Value))]))]);
        _recorder.Dispose();
    }

    public void Dispose()
    {
        _stop.Cancel();
        _writing.ContinueWith(static _ => { }, TaskScheduler.Default).Wait();
        _watch.Dispose();
        _recorder.Dispose();
        _stop.Dispose();
    }

    private async Task WriteAsync(Uri door)
    {
        using var client = new RpcClient([door]);
        for (int number = 1; !_stop.IsCancellationRequested; number++)
        {
            int process = _journal.NewProcess();
            string value = number.ToString(CultureInfo.InvariantCulture);
            _recorder.Write(process, HistoryEventType.Invoke, "send", Key, value);
            try
            {
                PutResponse put = await client.CallAsync(Rpcs.Put, new PutRequest { Key = ByteString.CopyFromUtf8(Key), Value = ByteString.CopyFromUtf8(value) }, Eventually.Deadline);
                _lastRevision = put.Header.Revision;
                _recorder.Write(process, HistoryEventType.Ok, "send", Key, more: [("offset", _lastRevision)]);
            }
            catch (RpcFailure e)
            {
                _recorder.Write(process, Refusals.MayHaveHappened(e) ? HistoryEventType.Info : HistoryEventType.Fail, "send", Key, more: [("error", e.Message)]);
            }

            await RealTime.PassAsync(Pause, CancellationToken.None);
        }
    }

    // A line for each answer of the server: {"Header": .., "Events": [{"kv": {"key": .., "mod_revision": .., "value": ..}}]}.
    private (long Revision, string Value)[] Seen()
    {
        string output = _watch.Output;
        return
        [
            .. output[..(output.LastIndexOf('\n') + 1)].Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(static line => JsonElement.Parse(line)).Where(static answer => answer.GetProperty("Events").ValueKind == JsonValueKind.Array)
                .SelectMany(static answer => answer.GetProperty("Events").EnumerateArray()).Select(static change => change.GetProperty("kv"))
                .Select(static kv => (kv.GetProperty("mod_revision").GetInt64(), ByteString.FromBase64(kv.GetProperty("value").GetString()!).ToStringUtf8())),
        ];
    }
}
