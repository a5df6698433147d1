using Quorate.Core;

namespace Quorate.Node.Peers;

// Receives the events of the links to peers. Implementations must be thread-safe and must return quickly.
internal interface IPeerReceiver
{
    // True while an event loop is stalled. The node must then not appear alive to its peers.
    bool IsStalled => false;

    // Delivers a frame from an identified peer. After handling the frame, the receiver must call link.Release, which
    // returns the frame's bytes to the link's receive budget.
    void Received(PeerLink link, PeerConnection connection, ReadOnlyMemory<byte> frame);

    // Reports that the frames most recently sent to this peer may have been lost.
    void Disconnected(NodeId peer);

    // Reports that a link's thread has ended with an unexpected exception.
    void Failed(Exception bug);
}
