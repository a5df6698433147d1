using Google.Protobuf;

namespace Quorate.Rpc.Http2;

/// <summary>The message of an answer, which is written once, to where it is sent from.</summary>
internal interface IAnswerMessage
{
    /// <summary>Its bytes.</summary>
    int Size { get; }

    /// <summary>Writes it.</summary>
    /// <param name="to">As long as <see cref="Size"/>.</param>
    void WriteTo(Span<byte> to);
}

/// <summary>A message of protobuf's own.</summary>
internal readonly struct ProtoAnswer(IMessage message, int size) : IAnswerMessage
{
    /// <inheritdoc/>
    public int Size => size;

    /// <inheritdoc/>
    public void WriteTo(Span<byte> to) => message.WriteTo(to);
}
