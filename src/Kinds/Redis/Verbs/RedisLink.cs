using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Verbs;

/// <summary>A connection to a Redis, logged in.</summary>
internal sealed class RedisLink : IDisposable
{
    private const int PatienceMilliseconds = 60_000; // A master says something every ten seconds.

    private readonly TcpClient _connection = new() { NoDelay = true };
    private readonly Stream _stream;
    private readonly ByteWriter _request = new();
    private int _selected; // By TrySelect.

    /// <summary>Connects.</summary>
    /// <exception cref="IOException">It cannot be reached, or the connection has ended.</exception>
    /// <exception cref="CliException">It refuses us.</exception>
    public RedisLink(RedisServer server)
    {
        Server = server;
        try
        {
            _connection.Connect(server.Host, server.Port);
            _stream = _connection.GetStream();
            (_stream.ReadTimeout, _stream.WriteTimeout) = (PatienceMilliseconds, PatienceMilliseconds);
            if (server.Tls is { } tls)
            {
                var secure = new SslStream(_stream);
                _stream = secure;
                lock (tls) // The masters of a cluster share the options.
                {
                    tls.TargetHost = server.Host;
                    secure.AuthenticateAsClient(tls);
                }
            }
        }
        catch (Exception e) when (e is SocketException or AuthenticationException)
        {
            _connection.Dispose();
            throw new IOException($"{server}: {e.GetBaseException().Message}", e);
        }

        Reader = new RespReader(to => _stream.Read(to));
        string[] login = server.Password is not { } password ? [] : server.User is { } user ? ["AUTH", user, password] : ["AUTH", password];
        if (login.Length > 0) { Demand(login); }
    }

    /// <summary>Where it leads.</summary>
    public RedisServer Server { get; }

    /// <summary>Reads what comes.</summary>
    public RespReader Reader { get; }

    /// <summary>Sends a command and reads its reply.</summary>
    public RedisReply Do(params ReadOnlySpan<string> words)
    {
        Add(words);
        Send();
        return Reader.Read();
    }

    /// <summary>Sends a command of any bytes and reads its reply.</summary>
    public RedisReply Do(Arguments command)
    {
        Write(_request, command);
        Send();
        return Reader.Read();
    }

    /// <summary>The same, of a command that must not be refused.</summary>
    /// <exception cref="IOException">It may work later.</exception>
    /// <exception cref="CliException">It is refused for good.</exception>
    public RedisReply Demand(params ReadOnlySpan<string> words) => Accepted(words[0], Do(words));

    /// <summary>Checks that the server speaks the Redis protocol, and throws as <see cref="Demand"/> does.</summary>
    public void Greet()
    {
        RedisReply reply;
        try
        {
            reply = Do("PING");
        }
        catch (IOException e)
        {
            throw new IOException(
                $"{Server} did not answer PING ({TerminalText.Clean(e.Message.TrimEnd('.'))}): use a Redis port, with "
                + "rediss:// if it uses TLS", e);
        }

        Accepted("PING", reply);
    }

    /// <summary>Reads the reply to a command that was sent, and throws as <see cref="Demand"/> does.</summary>
    public RedisReply ReadAccepted(string command) => Accepted(command, Reader.Read());

    /// <summary>Selects a database. Returns false if the server does not have it.</summary>
    public bool TrySelect(int database)
    {
        if (database == _selected) { return true; }
        RedisReply reply = Do("SELECT", $"{database}");
        if (reply.Code == "ERR") { return false; }
        Accepted("SELECT", reply);
        _selected = database;
        return true;
    }

    /// <summary>True for a node of a Redis Cluster. It asks twice, because a server may refuse INFO.</summary>
    public bool IsCluster() => Do("INFO", "cluster") is { IsError: false } info
        ? info.ToString().Contains("cluster_enabled:1", StringComparison.Ordinal)
        : Do("CLUSTER", "INFO") is { Code: not "ERR" };

    /// <summary>Like <see cref="Demand"/>, but sends many commands in pipelines.</summary>
    public RedisReply[] DemandAll(IEnumerable<Arguments> commands)
    {
        const int PipelineLength = 1000;
        var replies = new List<RedisReply>();
        foreach (Arguments[] pipeline in commands.Chunk(PipelineLength))
        {
            foreach (Arguments command in pipeline) { Write(_request, command); }
            Send();
            replies.AddRange(pipeline.Select(command => Accepted(Encoding.ASCII.GetString(command[0]), Reader.Read())));
        }

        return [.. replies];
    }

    /// <summary>Adds a command to those that are sent next.</summary>
    public void Add(params ReadOnlySpan<string> words)
    {
        Begin(_request, words.Length);
        foreach (string word in words) { Add(_request, Encoding.UTF8.GetBytes(word)); }
    }

    /// <summary>The same about a key.</summary>
    public void Add(string name, ReadOnlySpan<byte> key)
    {
        Begin(_request, 2);
        Add(_request, Encoding.ASCII.GetBytes(name));
        Add(_request, key);
    }

    /// <summary>The next keys of the selected database, and where to go on; "0" is the end.</summary>
    public (string Next, byte[][] Keys) Scan(string cursor)
    {
        RedisReply page = Demand("SCAN", cursor, "COUNT", "200");
        return (page.Items[0].ToString(), [.. page.Items[1].Items.Select(static key => key.Text!)]);
    }

    /// <summary>Sends what was added.</summary>
    public void Send()
    {
        Send(_request.Written);
        _request.Clear(maxRetainedBytes: 1024 * 1024);
    }

    /// <summary>Sends commands.</summary>
    public void Send(ReadOnlySpan<byte> commands)
    {
        _stream.Write(commands);
        _stream.Flush();
    }

    /// <summary>Writes a command as it is sent.</summary>
    public static void Write(ByteWriter to, Arguments command)
    {
        Begin(to, command.Count);
        for (int i = 0; i < command.Count; i++) { Add(to, command[i]); }
    }

    /// <summary>Writes a command of plain words.</summary>
    public static void Write(ByteWriter to, params ReadOnlySpan<string> words)
    {
        Begin(to, words.Length);
        foreach (string word in words) { Add(to, Encoding.UTF8.GetBytes(word)); }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _stream.Dispose();
        _connection.Dispose();
    }

    private static void Begin(ByteWriter to, int words) => Number(to, '*', words);

    private static void Add(ByteWriter to, ReadOnlySpan<byte> word)
    {
        Number(to, '$', word.Length);
        to.Raw(word);
        to.Raw("\r\n"u8);
    }

    private static void Number(ByteWriter to, char kind, int number)
    {
        Span<byte> digits = stackalloc byte[16];
        number.TryFormat(digits, out int length, default, System.Globalization.CultureInfo.InvariantCulture);
        to.U8((byte)kind);
        to.Raw(digits[..length]);
        to.Raw("\r\n"u8);
    }

    private RedisReply Accepted(string command, RedisReply reply)
    {
        if (!reply.IsError) { return reply; }
        string message = $"{Server} refuses {command}: {reply}";
        throw reply.IsTemporary ? new IOException(message) : new CliException(ExitCode.Failed, message);
    }
}
