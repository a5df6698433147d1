using System.Buffers.Binary;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Wire;

namespace Quorate.Kafka.Door.Client;

/// <summary>Frames a client's requests and responses, one request at a time.</summary>
/// <param name="requests">The sending side of the connection.</param>
/// <param name="responses">The receiving side, which may be the same stream.</param>
internal sealed class RequestChannel(Stream requests, Stream responses)
{
    private const int MaxResponseBytes = 256 * 1024 * 1024; // A fetch asks for far less.

    private readonly WireWriter _request = new();
    private int _correlation;

    /// <summary>Sends a request, and returns its response without the header.</summary>
    /// <param name="key">The API key.</param>
    /// <param name="version">The API version.</param>
    /// <param name="write">Writes what follows the header.</param>
    /// <param name="stop">Cancels the request, after which the connection cannot be used.</param>
    /// <exception cref="IOException">The connection has ended.</exception>
    public async Task<WireReader> CallAsync(short key, short version, Action<WireWriter> write, CancellationToken stop)
    {
        bool isFlexible = version >= KafkaApi.Find(key)?.Flexible;
        _request.IsFlexible = false;
        _request.Begin();
        _request.Int16(key);
        _request.Int16(version);
        _request.Int32(++_correlation);
        _request.String(Listings.CommandLineClientId);
        _request.IsFlexible = isFlexible;
        _request.Tags();
        write(_request);
        _request.End();
        await requests.WriteAsync(_request.Bytes.WrittenMemory, stop).ConfigureAwait(false);
        byte[] length = new byte[4];
        await responses.ReadExactlyAsync(length, stop).ConfigureAwait(false);
        int bytes = BinaryPrimitives.ReadInt32BigEndian(length);
        if (bytes is < 4 or > MaxResponseBytes)
        {
            throw new MalformedRequestException($"the response has an invalid length of {bytes} bytes");
        }

        byte[] answer = new byte[bytes];
        await responses.ReadExactlyAsync(answer, stop).ConfigureAwait(false);
        var reader = new WireReader(answer) { IsFlexible = isFlexible };
        if (reader.Int32() != _correlation)
        {
            throw new MalformedRequestException("the response belongs to another request");
        }

        if (key != ApiVersionsApi.Key) { reader.Tags(); }
        return reader;
    }
}
