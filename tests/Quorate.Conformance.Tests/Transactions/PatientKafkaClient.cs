using System.Net.Sockets;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Wire;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>Repeats a request on a new connection while the keyspace has no leader.</summary>
/// <param name="port">A Kafka port on the loopback address.</param>
internal sealed class PatientKafkaClient(int port) : KafkaClient, IDisposable
{
    private TcpClient? _connection;

    public override async Task<T> AskAsync<T>(
        short key, short version, Action<WireWriter> write, Func<WireReader, T> read, CancellationToken stop,
        TimeSpan more = default)
    {
        T result = default!;
        await Eventually.TrueAsync(
            async () =>
            {
                _connection ??= new("127.0.0.1", port);
                var channel = new RequestChannel(_connection.GetStream(), _connection.GetStream());
                try
                {
                    result = read(await channel.CallAsync(key, version, write, stop));
                    return true;
                }
                catch (IOException)
                {
                    _connection.Dispose();
                    _connection = null;
                    return false;
                }
            },
            "a leader of the Kafka keyspace");
        return result;
    }

    public void Dispose() => _connection?.Dispose();
}
