using Quorate.Cli;
using Quorate.Client;
using Quorate.Client.Calls;

namespace Quorate.Locks;

/// <summary>Leases that locks and elections are held by: Quorate.Client's, which say when they cannot be relied on any more.</summary>
internal static class HeldLease
{
    /// <summary>Makes a lease and keeps it until it is disposed of.</summary>
    /// <exception cref="CliException">It was not granted.</exception>
    public static async Task<Lease> GrantAsync(RpcClient client, long seconds, TimeSpan timeout, CancellationToken stop)
    {
        try
        {
            return await client.Typed.Leases.GrantAsync(seconds, timeout, stop);
        }
        catch (QuorateException e)
        {
            throw VerbCalls.Explain((RpcFailure)e.InnerException!, isWrite: true);
        }
        catch (CallCanceledException e)
        {
            throw VerbCalls.Explain(RpcFailure.Of(e), isWrite: true);
        }
    }
}
