using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Wire;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary>A connection to a Kafka port, logged in. One request at a time.</summary>
internal sealed class StreamLink : IDisposable
{
    private const short ApiVersions = 18;

    /// <summary>What to do about a server that does not answer as those of Kafka do.</summary>
    public const string RightPort = "use the address of --kafka-listen, with kafkas:// if it uses TLS";

    private readonly TcpClient _connection = new() { NoDelay = true };
    private Stream _stream = Stream.Null;
    private RequestChannel? _channel;
    private Dictionary<short, (short Least, short Most)> _served = [];

    private StreamLink()
    {
    }

    /// <summary>Connects.</summary>
    /// <exception cref="IOException">It cannot be reached.</exception>
    /// <exception cref="CliException">It refuses us, or is no such server.</exception>
    public static async Task<StreamLink> ConnectAsync(ServerUrl server, SslClientAuthenticationOptions tls, UserLogin? user, CancellationToken stop)
    {
        var link = new StreamLink();
        try
        {
            await link._connection.ConnectAsync(server.Host, server.Port, stop);
            link._stream = link._connection.GetStream();
            if (server.IsTls)
            {
                var secure = new SslStream(link._stream);
                link._stream = secure;
                tls.TargetHost = server.Host;
                await secure.AuthenticateAsClientAsync(tls, stop);
            }

            await link.LearnVersionsAsync(server, stop);
            if (user is not null) { await StreamLogin.RunAsync(link, server, user, stop); }
            return link;
        }
        catch (Exception e) when (e is SocketException or AuthenticationException)
        {
            link.Dispose();
            throw new IOException($"{server}: {e.GetBaseException().Message}", e);
        }
        catch
        {
            link.Dispose();
            throw;
        }
    }

    /// <summary>Takes over a connection on which the user is already logged in.</summary>
    public static async Task<StreamLink> OverAsync(Stream connection, ServerUrl server, CancellationToken stop)
    {
        var link = new StreamLink { _stream = connection };
        try
        {
            await link.LearnVersionsAsync(server, stop);
            return link;
        }
        catch
        {
            link.Dispose();
            throw;
        }
    }

    /// <summary>True if the server serves that.</summary>
    public bool Serves(short key, short version) => _served.TryGetValue(key, out (short Least, short Most) range) && version >= range.Least && version <= range.Most;

    /// <inheritdoc cref="RequestChannel.CallAsync"/>
    public Task<WireReader> CallAsync(short key, short version, Action<WireWriter> write, CancellationToken stop) =>
        (_channel ??= new(_stream, _stream)).CallAsync(key, version, write, stop);

    /// <summary>Sends a described request, and returns its response.</summary>
    public async Task<T> CallAsync<T>(IRequest<T> request, short version, CancellationToken stop)
        where T : class, IMessage, new() =>
        (await CallAsync(request.ApiKey, version, to => to.Message(request, version), stop)).Message<T>(version);

    /// <inheritdoc/>
    public void Dispose()
    {
        _stream.Dispose();
        _connection.Dispose();
    }

    private async Task LearnVersionsAsync(ServerUrl server, CancellationToken stop)
    {
        try
        {
            WireReader answer = await CallAsync(ApiVersions, 0, static _ => { }, stop);
            answer.Int16();
            _served = answer.List(static from => (Key: from.Int16(), Range: (from.Int16(), from.Int16()))).ToDictionary(static api => api.Key, static api => api.Range);
        }
        catch (MalformedRequestException e)
        {
            throw new CliException(
                ExitCode.CannotConnect, $"{server} does not speak the Kafka protocol: {RightPort}.", e);
        }
        catch (IOException e)
        {
            // The server may also be restarting.
            throw new IOException($"{server} closed the connection immediately: {RightPort}", e);
        }
    }
}
