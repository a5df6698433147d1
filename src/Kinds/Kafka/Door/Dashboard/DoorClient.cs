using System.Text;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Dashboard;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Dashboard;

/// <summary>
/// The dashboard's connection to this member's Kafka door, in memory. The door treats it like any other client: it
/// checks users and ACLs, and forwards the connection if this member has no replica. Requests are not retried.
/// </summary>
internal sealed class DoorClient : KafkaClient, IDisposable
{
    private readonly Stream _connection;
    private readonly RequestChannel _channel;

    /// <summary>Opens a connection.</summary>
    /// <param name="serve">Serves the connection until it ends.</param>
    /// <param name="host">The browser's address, for ACLs that name a host.</param>
    public DoorClient(Func<ConnectionContext, Task> serve, string host)
        : this(new DoorStream(serve, host))
    {
    }

    /// <summary>Uses a connection that is open.</summary>
    public DoorClient(Stream connection) => (_connection, _channel) = (connection, new(connection, connection));

    /// <summary>Logs in if there is a login. Returns false if it is wrong, or is missing and required.</summary>
    /// <exception cref="IOException">No member serves the keyspace.</exception>
    public async Task<bool> TryLoginAsync(DashboardLogin? login, CancellationToken stop)
    {
        // The door answers this for every client, so a connection that ends later was refused and not lost.
        await AskAsync(new ApiVersionsRequest(), 0, static response => response, stop).ConfigureAwait(false);
        if (login is null)
        {
            try
            {
                await this.MetadataAsync([], makes: false, stop).ConfigureAwait(false);
                return true;
            }
            catch (IOException e) when (e.InnerException is EndOfStreamException)
            {
                return false;
            }
        }

        byte[] token = Encoding.UTF8.GetBytes($"\0{login.Name}\0{login.Password}");
        await AskAsync(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 1, static response => response, stop)
            .ConfigureAwait(false);
        return await AskAsync(
            new SaslAuthenticateRequest { Token = token }, 0, static response => response.Error == StreamError.None,
            stop).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override async Task<T> AskAsync<T>(
        short key, short version, Action<WireWriter> write, Func<WireReader, T> read, CancellationToken stop,
        TimeSpan more = default)
    {
        try
        {
            return read(await _channel.CallAsync(key, version, write, stop).ConfigureAwait(false));
        }
        catch (EndOfStreamException e)
        {
            throw new IOException("no member serves the keyspace at the moment", e);
        }
    }

    /// <summary>Closes the connection.</summary>
    public void Dispose() => _connection.Dispose();
}
