using Google.Protobuf;

namespace Quorate.Rpc;

/// <summary>An answer too large to be in memory at once: messages of one type that are the answer when merged in order.</summary>
/// <param name="Size">Bytes of all messages encoded; a gRPC message tells its length first.</param>
/// <param name="Messages">
/// Read once. Fails with <see cref="AnswerCutException"/> if the rest cannot be read any more: then the caller, who has a part of it, must not
/// take it for the whole.
/// </param>
internal sealed record RpcParts(long Size, IAsyncEnumerable<IMessage> Messages)
{
    /// <summary>The answer as one message, for who needs it whole.</summary>
    public async ValueTask<IMessage> Merge()
    {
        IMessage? whole = null;
        await foreach (IMessage part in Messages.ConfigureAwait(false))
        {
            if (whole is null) { whole = part.Descriptor.Parser.ParseFrom(part.ToByteString()); }
            else { whole.MergeFrom(part.ToByteString()); }
        }

        return whole!;
    }
}

/// <summary>A part of an answer was sent and the rest is gone; the connection must break.</summary>
internal sealed class AnswerCutException(string message) : Exception(message);
