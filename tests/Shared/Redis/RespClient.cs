using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>A connection. Replies are shown with blanks for line ends.</summary>
internal sealed class RespClient
{
    private readonly Pipe _pipe = new(new PipeOptions(pauseWriterThreshold: 0)); // It reads when all is written.

    public RespClient(
        RedisKeyspace keyspace, bool isCluster = false, string scheme = "redis", CancellationToken gone = default)
    {
        var output = new RespOutput(_pipe.Writer, new(keyspace.Memory, keyspace.Scheduler, "client", Cut));
        Session = new RedisSession(keyspace, output, "client", "door", gone)
        {
            Kill = Cut,
            IsCluster = isCluster,
            Scheme = scheme,
        };
        keyspace.Sessions[Session.Id] = Session;
        keyspace.Access.Admit(Session);
    }

    public RedisSession Session { get; }

    public bool IsCut { get; private set; }

    public static Arguments Words(string line)
    {
        var words = new Arguments();
        words.Set([.. line.Split(' ').Select(Encoding.Latin1.GetBytes)]);
        return words;
    }

    public Task<string> Do(string line) => DoTogether(line);

    public async Task<string> DoTogether(params string[] lines)
    {
        foreach (string line in lines) { await Session.TakeAsync(Words(line)); }
        await Session.FinishAsync();
        await Session.Output.FlushAsync();
        ReadResult read = await _pipe.Reader.ReadAsync(TestContext.Current.CancellationToken);
        string reply = Encoding.Latin1.GetString(read.Buffer.ToArray()).Replace("\r\n", " ", StringComparison.Ordinal).TrimEnd(' ');
        _pipe.Reader.AdvanceTo(read.Buffer.End);
        return reply;
    }

    private void Cut() => IsCut = true;
}
