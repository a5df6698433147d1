using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;

namespace Quorate.Redis.Door;

/// <summary>
/// A Redis client without a socket. The dashboard's commands therefore take the path of any client's: they are checked
/// against the ACL, routed to their shard, and seen by MONITOR and ACL LOG.
/// </summary>
internal sealed class LocalClient : IDisposable
{
    private readonly Pipe _pipe = new(new PipeOptions(pauseWriterThreshold: 0));
    private readonly MemoryClient _memory;
    private readonly RedisSession _session;

    private LocalClient(RedisKeyspace keyspace, DashboardRequest request)
    {
        _memory = new MemoryClient(keyspace, request.Session.From, Close);
        var output = new RespOutput(_pipe.Writer, _memory);
        _session = new RedisSession(keyspace, output, request.Session.From + ":0", "", request.Stop)
        {
            Name = "dashboard",
            Stops = request.Stop,
            Kill = Close,
        };
        keyspace.Sessions[_session.Id] = _session;
        keyspace.Access.Admit(_session);
    }

    /// <summary>A larger reply is dropped unparsed, and an error takes its place. Null: there is no limit.</summary>
    public int? MaxReplyBytes { get; set; }

    /// <summary>Connects, and runs <paramref name="use"/> with the request's login in a database.</summary>
    /// <returns>The answer of <paramref name="use"/>, or the error of the first command that fails.</returns>
    public static async ValueTask<DashboardAnswer> UseAsync(
        RedisKeyspace keyspace, DashboardRequest request, int database,
        Func<LocalClient, ValueTask<DashboardAnswer>> use)
    {
        await keyspace.Configuration.LookAsync().ConfigureAwait(false);
        using var client = new LocalClient(keyspace, request);
        try
        {
            if (request.Login is { } login)
            {
                await client.RunAsync("AUTH", login.Name, login.Password).ConfigureAwait(false);
            }

            if (database != 0) { await client.RunAsync("SELECT", database).ConfigureAwait(false); }
            return await use(client).ConfigureAwait(false);
        }
        catch (CommandFailedException e)
        {
            return RedisErrors.Answer(e.Reply, keyspace.Name);
        }
    }

    /// <summary>Sends a command and returns its reply, which may be an error.</summary>
    public async ValueTask<RespReply> AskAsync(params RedisWord[] words)
    {
        if (_session.IsClosing) { throw Lost(); }
        await _session.TakeAsync(RedisWord.Join(words)).ConfigureAwait(false);
        await _session.FinishAsync().ConfigureAwait(false);
        await _session.Output.FlushAsync().ConfigureAwait(false);
        if (!_pipe.Reader.TryRead(out ReadResult read)) { throw Lost(); }
        byte[] reply = read.Buffer.Length > MaxReplyBytes
            ? Encoding.UTF8.GetBytes($"-{RedisErrors.TooLarge}\r\n")
            : read.Buffer.ToArray();
        _pipe.Reader.AdvanceTo(read.Buffer.End);
        return RespReply.Read(reply);
    }

    /// <summary>Sends a command. An error ends <see cref="UseAsync"/>.</summary>
    public async ValueTask<RespReply> RunAsync(params RedisWord[] words) =>
        Check(await AskAsync(words).ConfigureAwait(false));

    /// <summary>Runs commands in one transaction. False: a watched key has changed, and none of them ran.</summary>
    public async ValueTask<bool> TryCommitAsync(IEnumerable<RedisWord[]> commands)
    {
        await RunAsync("MULTI").ConfigureAwait(false);
        foreach (RedisWord[] command in commands) { await RunAsync(command).ConfigureAwait(false); }
        RespReply replies = await RunAsync("EXEC").ConfigureAwait(false);
        foreach (RespReply reply in replies.Items) { Check(reply); }
        return !replies.Items.IsEmpty;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _session.Output.End();
        _session.End();
        _memory.Dispose();
        _pipe.Writer.Complete();
        _pipe.Reader.Complete();
    }

    private static RespReply Check(RespReply reply) => reply.IsError ? throw new CommandFailedException(reply) : reply;

    // A session closes without a reply when the outcome of a command is unknown.
    private static CommandFailedException Lost() => new(new((byte)'-', Encoding.UTF8.GetBytes(RedisErrors.Lost), []));

    private void Close() => _session.IsClosing = true;

    private sealed class CommandFailedException(RespReply reply) : Exception
    {
        public RespReply Reply => reply;
    }
}
