using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.S3.Door;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>
/// One connection to the door, on the test's thread and with a clock that the test moves. The keyspace has the bucket
/// <c>box</c> and stores only inline objects. Each character of a text stands for one byte.
/// </summary>
internal sealed class PipedDoor : DoorScheduler, IDisposable
{
    // The credentials of the examples in the documentation of AWS.
    public const string KeyId = "AKIAIOSFODNN7EXAMPLE";
    public const string Secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";

    private readonly FakeTime _time = new();
    private readonly CancellationTokenSource _stops = new();
    private readonly Pipe _input = NewPipe(0);
    private readonly Pipe _output = NewPipe(4096);
    private readonly Connection _connection = new();

    public PipedDoor(
        string scheme = "s3", ReadOnlyMemory<byte> known = default, string[]? domains = null, TlsVersion? tls = null,
        params string[] hosts)
    {
        Apply(new CreateBucket("box"));
        Keyspace = new S3Keyspace(
            Node, Node.Keyspaces.Find(FakeNode.Shard)!.Name, static _ => throw new NotSupportedException(), 1, this)
        {
            Domains = [.. domains ?? ["localhost", "s3.localhost", "s3.amazonaws.com"]],
            AllowedHosts = [.. hosts],
        };
        _connection.Transport = new Ends(_input.Reader, _output.Writer);
        _connection.Features.Set(new DoorPort(scheme, new IPEndPoint(IPAddress.Loopback, 0)));
        _connection.Features.Set(tls);
        Inline(() => Serving = S3Connection.ServeAsync(_connection, Keyspace, known, _stops.Token));
    }

    public FakeNode Node { get; } = new(S3Kind.Machine);

    public S3Keyspace Keyspace { get; }

    public Task Serving { get; private set; } = Task.CompletedTask;

    public bool IsAborted => _connection.IsAborted;

    public DateTimeOffset Now { get; set; } = new(2013, 5, 24, 0, 0, 0, TimeSpan.Zero);

    public override bool HasThreads => false;

    public override long TimestampFrequency => _time.TimestampFrequency;

    /// <summary>Returns the head of a request.</summary>
    public static string Head(string line, params string[] headers)
    {
        bool hasHost = headers.Any(static header => header.StartsWith("Host:", StringComparison.Ordinal));
        return string.Join("\r\n", [$"{line} HTTP/1.1", .. hasHost ? headers : ["Host: h", .. headers], "", ""]);
    }

    /// <summary>Returns the error code of a response, or else its status.</summary>
    public static string Code(string response) =>
        response.Split(["<Code>", "</Code>"], StringSplitOptions.None) is [_, var code, ..] ? code : response[9..12];

    public override DateTimeOffset GetUtcNow() => Now;

    public override long GetTimestamp() => _time.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        _time.CreateTimer(callback, state, dueTime, period);

    /// <summary>Enables authentication, and gives root the example key.</summary>
    public PipedDoor Protect(byte[]? password = null)
    {
        KvCommand[] commands =
        [
            new KvCommand.UserAdd("root", password ?? [1], HasPassword: true),
            new KvCommand.UserGrantRole("root", "root"), new KvCommand.AuthEnable(),
        ];
        foreach (KvCommand command in commands)
        {
            var bytes = new ByteWriter();
            command.Encode(bytes);
            Done(Node.ProposeAsync(FakeNode.Shard, bytes.WrittenMemory));
        }

        ReadOnlyMemory<byte> binding = new KvUser("root", password ?? [1], HasPassword: true, 0, []).Binding;
        Apply(new PutAccessKey(new AccessKey(KeyId, Secret, "root", binding)));
        return this;
    }

    public void Apply(IndexCommand command) => Assert.Equal(
        IndexStatus.Ok, IndexReply.Read(Done(Node.ProposeAsync(FakeNode.Shard, command.ToBytes())).Reply.Span).Status);

    public string Call(string line, string body = "", params string[] headers) =>
        Send(Head(line, [$"Content-Length: {body.Length}", .. headers]) + body);

    /// <summary>Sends bytes, and returns what the door has written since the last call.</summary>
    public string Send(string text, bool reads = true)
    {
        var received = new StringBuilder();
        Inline(() =>
        {
            Done(_input.Writer.WriteAsync(Encoding.Latin1.GetBytes(text)));
            while (reads && _output.Reader.TryRead(out ReadResult read))
            {
                received.Append(Encoding.Latin1.GetString(read.Buffer.ToArray()));
                _output.Reader.AdvanceTo(read.Buffer.End);
            }
        });
        return received.ToString();
    }

    public void Pass(int seconds)
    {
        for (int i = 0; i < seconds; i++) { Inline(() => _time.Advance(TimeSpan.FromSeconds(1))); }
    }

    public void Stop() => Inline(_stops.Cancel);

    public void Dispose()
    {
        Inline(() => _input.Writer.Complete());
        Assert.Equal(0, Node.OpenViews);
        _stops.Dispose();
    }

    private static T Done<T>(ValueTask<T> task) =>
        task.IsCompleted ? task.Result : throw new InvalidOperationException("The task waits.");

    private static Pipe NewPipe(int limit) =>
        new(new(null, PipeScheduler.Inline, PipeScheduler.Inline, limit, limit, useSynchronizationContext: false));

    // Under a synchronization context, continuations would move to the thread pool.
    private void Inline(Action action)
    {
        SynchronizationContext? context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try { action(); }
        finally { SynchronizationContext.SetSynchronizationContext(context); }

        if (Serving.Exception is { } bug) { throw bug; }
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class Connection : DefaultConnectionContext
    {
        public bool IsAborted { get; private set; }

        public override void Abort(ConnectionAbortedException abortReason) => IsAborted = true;
    }
}
