using System.Net.Sockets;
using Quorate.Core;
using Quorate.Node.Peers;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>
/// Lets a new member without a key ask the others whether they encrypt at rest. The cluster records that requirement
/// only after every member has started and reported, and it may have data long before.
/// </summary>
/// <remarks>Question: u8 (0x59) | u8 (1). Answer: encrypts u8. Earlier releases answer with nothing.</remarks>
internal static class EncryptionQuestion
{
    private const byte Kind = 0x59;
    private const byte Format = 1;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns this member's answer, or null if the bytes are another question.</summary>
    public static byte[]? Answer(ReadOnlySpan<byte> question, ServerSettings settings) =>
        question is [Kind, Format] ? [Convert.ToByte(settings.EncryptsAtRest)] : null;

    /// <summary>Refuses a member without a key if all other members that can be reached have one.</summary>
    /// <exception cref="ClusterStartException">The member would hold the only plaintext copy.</exception>
    public static void CheckJoin(ServerSettings settings, PeerStreamFactory streams)
    {
        if (settings.EncryptsAtRest) { return; }
        bool hasAnswer = false;
        foreach (ServerUrl url in settings.InitialCluster.Where(m => m.Name != settings.Name).Select(m => m.PeerUrl))
        {
            try
            {
                var address = new PeerAddress(NodeId.None, url.Host, url.Port, url.IsTls);
                byte[] question = [Kind, Format];
                ReadOnlyMemory<byte> answer = PeerInquiry.Query(streams, address, question, Timeout);
                if (answer.Span is not [1]) { return; }
                hasAnswer = true;
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                // The member is down, or has never started.
            }
        }

        ServerEncryption.CheckJoin(settings, isRequired: hasAnswer);
    }
}
