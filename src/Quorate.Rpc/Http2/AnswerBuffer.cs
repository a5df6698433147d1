using System.Buffers;

namespace Quorate.Rpc.Http2;

/// <summary>What was written to a stream and is not sent yet. A flush that is given up has sent a part of it: the next one goes on there, or the client would take the start for the rest.</summary>
/// <param name="stream">The stream.</param>
internal sealed class AnswerBuffer(Http2Stream stream)
{
    // A larger buffer goes with what was in it: one burst must not cost a quiet stream its memory for as long as it lives.
    private const int MostKeptBytes = 256 * 1024;

    private int _sent; // By a flush that was given up.

    /// <summary>Takes what is to be sent.</summary>
    public ArrayBufferWriter<byte> Written { get; private set; } = new();

    /// <summary>Sends all of it.</summary>
    /// <exception cref="OperationCanceledException">The token was cancelled, or nobody reads the answer.</exception>
    public async ValueTask FlushAsync(CancellationToken stop)
    {
        try
        {
            await stream.Connection.SendAsync(stream, Written.WrittenMemory[_sent..], stop).ConfigureAwait(false);
        }
        catch
        {
            _sent = Written.WrittenCount - stream.Unsent;
            throw;
        }

        _sent = 0;
        if (Written.Capacity > MostKeptBytes) { Written = new ArrayBufferWriter<byte>(); }
        else { Written.ResetWrittenCount(); }
    }
}
