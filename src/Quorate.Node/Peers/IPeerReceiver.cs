using Quorate.Core;

namespace Quorate.Node.Peers;

// Receives the events of the links to peers. Any thread may call it, and the calls must return quickly.
internal interface IPeerReceiver
{
    // True while an event loop is stalled. The node must then not appear alive to its peers.
    bool IsStalled => false;

    // Delivers a frame from an identified peer. Once it is handled, the receiver must return its bytes to the link's
    // receive limit with link.Release.
    void Received(PeerLink link, PeerConnection connection, ReadOnlyMemory<byte> frame);

    // Reports that the latest frames for this peer may be lost.
    void Disconnected(NodeId peer);

    // Reports that a link's thread has ended with an unexpected exception.
    void Failed(Exception bug);
}
