using System.Net.Sockets;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Peers;

namespace Quorate.Host;

/// <summary>Asks over the peer port whether a member knows that its cluster is locked.</summary>
/// <remarks>
/// Question: u8 (0x4B) | u8 (1) | cluster u64. The answer repeats the question for yes. It is empty for no, which is
/// also what earlier releases answer.
/// </remarks>
internal static class LockQuestion
{
    private const byte Kind = 0x4B;
    private const byte Format = 1;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Returns the answer yes, or null.</summary>
    public static byte[]? Answer(ReadOnlySpan<byte> question, INodeClient? node) =>
        node is { Keyspaces.IsLocked: true } && question.SequenceEqual(About(node.Cluster)) ? question.ToArray() : null;

    /// <summary>Asks all addresses at once, for at most a second. Returns true if any answers yes.</summary>
    public static async Task<bool> AskAsync(
        PeerStreamFactory streams, IEnumerable<PeerAddress> addresses, ClusterId cluster)
    {
        byte[] question = About(cluster);

        // An inquiry blocks its thread, and a starting member needs the pool.
        bool[] answers = await Task.WhenAll(addresses.Select(address => Task.Factory.StartNew(
            () => Ask(address), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        return answers.Contains(true);

        bool Ask(PeerAddress address)
        {
            try
            {
                return PeerInquiry.Query(streams, address, question, Timeout).Span.SequenceEqual(question);
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                return false;
            }
        }
    }

    private static byte[] About(ClusterId cluster)
    {
        var writer = new ByteWriter();
        writer.U8(Kind);
        writer.U8(Format);
        writer.U64(cluster.Value);
        return writer.ToArray();
    }
}
