using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Recovery;

/// <summary>
/// Looks for the members that a plan gives up, from the operator's machine. The survivors cannot tell a lost member
/// from one behind a network partition, but the operator may be able to reach both sides.
/// </summary>
internal static class LiveMembers
{
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(3);

    /// <summary>Refuses a plan if a member that it gives up answers at an endpoint or at its client URL.</summary>
    /// <exception cref="CliException">One answers.</exception>
    public static async Task RequireSilenceAsync(
        RecoveryPlanResponse plan, Uri[] endpoints, EndpointAccess access, CancellationToken stop)
    {
        IEnumerable<Uri> advertised = plan.GivenUp.SelectMany(static member => member.ClientUrls)
            .Select(static url => Uri.TryCreate(url, UriKind.Absolute, out Uri? uri) ? uri : null).OfType<Uri>()
            .Where(static uri => uri.Scheme is "http" or "https");
        Uri[] urls = [.. endpoints.Union(advertised)];

        ResponseHeader?[] headers = await Task.WhenAll(urls.Select(url => IdentifyAsync(url, access, stop)));
        stop.ThrowIfCancellationRequested();
        foreach ((Uri url, ResponseHeader? header) in urls.Zip(headers))
        {
            RecoveryMember[] found = [.. plan.GivenUp.Where(member => member.Id == header?.MemberId)];
            if (found.Length == 0 || header!.ClusterId != plan.Header.ClusterId) { continue; }
            throw new CliException(
                ExitCode.Precondition,
                $"Member {PrintedPlan.Names(found)} still answers at {url.OriginalString}, but the other members "
                + $"({PrintedPlan.Names(plan.Survivors)}) cannot reach it. Repair the network, or stop that member if "
                + "it is to be given up. Nothing was changed.");
        }
    }

    // The address may belong to another machine by now, so it gets no password.
    private static async Task<ResponseHeader?> IdentifyAsync(Uri url, EndpointAccess access, CancellationToken stop)
    {
        using var client = new RpcClient([url], retry: RetryRules.Never, tls: access.Tls);
        try
        {
            return (await client.CallAsync(Rpcs.Status, new(), Wait, stop)).Header;
        }
        catch (RpcFailure e) when (e.WasSent)
        {
            // With authentication enabled, the status needs a login and this call does not.
            return (await client.Typed.Calls.RunAsync(
                Rpcs.AuthStatus, new(), Repeat.Freely, Wait, CancellationToken.None, read: new("any"))).Answer?.Header;
        }
        catch (RpcFailure)
        {
            return null;
        }
    }
}
