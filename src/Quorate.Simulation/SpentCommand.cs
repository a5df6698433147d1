using System.Runtime.InteropServices;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>
/// What a real node does with a command that was answered: it uses the bytes for another one, unless the node says that it still holds them. Here they
/// become nonsense at once, so that a replica that reads them after all is found out.
/// </summary>
internal static class SpentCommand
{
    /// <summary>To be called within <see cref="ProposeRequest.Complete"/>, if the command's bytes are the request's own.</summary>
    public static void Spoil(ProposeRequest request)
    {
        if (!request.IsStillReferenced) { MemoryMarshal.AsMemory(request.Command).Span.Fill(0xDB); }
    }
}
