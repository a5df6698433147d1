using Google.Protobuf;

namespace Quorate.Rpc;

/// <summary>
/// What a client has asked for by a stream and was told, as far as another member must know it that goes on with the stream. It sees each message, whichever way it goes; so when a member
/// cannot serve the stream any more, the next one is asked for the rest, and the client hears nothing of it.
/// </summary>
/// <remarks>Requests and responses come on two threads.</remarks>
internal abstract class ResumableStream
{
    /// <summary>False while the client has a part of something, which nobody else can complete.</summary>
    public virtual bool CanGoOn => true;

    /// <summary>True if the member that goes on has refused a part of it: the client has not heard that, so the stream must end.</summary>
    public virtual bool MustEnd => false;

    /// <summary>
    /// What goes on when this node's own handler leaves the stream. The handler may not have read all of the opening,
    /// and cannot tell its requests from the client's new ones, so its account counts only if none is unanswered.
    /// </summary>
    public virtual ResumableStream After(ResumableStream served) => this;

    /// <summary>The requests by which another member goes on.</summary>
    public abstract IReadOnlyList<IMessage> Opening();

    /// <summary>The client has sent a request; from now on it is not asked for again.</summary>
    public abstract void Sent(IMessage request);

    /// <summary>A response comes.</summary>
    /// <returns>False if it only answers the opening: the client has heard it before.</returns>
    public abstract bool Told(ReadOnlyMemory<byte> response);
}
