using System.Net.Sockets;
using Quorate.Core;
using Quorate.Node.Peers;

namespace Quorate.Host;

/// <summary>Asks over the peer port which member runs there, and which run of the asker it has on record.</summary>
/// <remarks>Format: u8 (0x49) | u8 (1) | cluster u64 | from u64 | to u64 | run number u64 | run token u64.</remarks>
/// <param name="Cluster">The asker's cluster.</param>
/// <param name="From">The asker.</param>
/// <param name="To">The member that the asker expects at this address, or none.</param>
/// <param name="Run">The asker's last run, without its URLs.</param>
internal sealed record RunQuestion(ClusterId Cluster, NodeId From, NodeId To, MemberRun Run)
{
    private const byte Kind = 0x49;
    private const byte Format = 1;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Reads a question; null if the bytes are another question.</summary>
    public static RunQuestion? Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes is not [Kind, Format, ..]) { return null; }
        var reader = new ByteReader(bytes[2..]);
        var question = new RunQuestion(
            new(reader.U64()), new(reader.U64()), new(reader.U64()), new(reader.U64(), reader.U64(), []));
        return reader.AtEnd ? question : null;
    }

    /// <summary>Asks, and blocks for at most a second.</summary>
    /// <param name="streams">As for links between members.</param>
    /// <param name="address">Where to ask.</param>
    /// <param name="answer">Null if the server is of a release that does not know the question.</param>
    /// <returns>False if no server answered.</returns>
    public bool TryAsk(PeerStreamFactory streams, PeerAddress address, out RunAnswer? answer)
    {
        var bytes = new ByteWriter();
        bytes.U8(Kind);
        bytes.U8(Format);
        foreach (ulong word in (ulong[])[Cluster.Value, From.Value, To.Value, Run.Number, Run.Token])
        {
            bytes.U64(word);
        }

        try
        {
            answer = RunAnswer.Read(PeerInquiry.Query(streams, address, bytes.WrittenMemory, Timeout).Span);
            return true;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            answer = null;
            return false;
        }
    }
}
