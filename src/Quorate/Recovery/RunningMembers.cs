using System.Diagnostics;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Recovery;

/// <summary>
/// Finds the running members from the operator's machine: those at the endpoints, and all that any of them knows. It
/// introduces them to each other, because a member that was down does not know those that joined meanwhile. The
/// survivors also cannot tell a lost member from one behind a partition, while the operator may reach both sides.
/// </summary>
/// <param name="endpoints">The addresses that the operator gave.</param>
/// <param name="access">The operator's certificates and user.</param>
internal sealed class RunningMembers(Uri[] endpoints, EndpointAccess access) : IDisposable
{
    private static readonly TimeSpan IdentifyTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan CallTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ConnectTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BetweenCalls = TimeSpan.FromMilliseconds(200);

    private readonly SortedDictionary<ulong, RecoveryMember> _known = [];
    private readonly SortedDictionary<ulong, Running> _running = [];
    private ulong _cluster;

    private IEnumerable<RecoveryIntroduceResponse> Answers =>
        _running.Values.Select(static member => member.Answer).OfType<RecoveryIntroduceResponse>();

    private IEnumerable<ulong> GivenUp => Answers.SelectMany(static answer => answer.GivenUp);

    private IEnumerable<Running> Survivors => _running.Values.Where(member => !GivenUp.Contains(member.Id));

    /// <summary>
    /// Finds the members, and returns the addresses of those that can make the plan. The best one comes first, whatever
    /// the order of the endpoints.
    /// </summary>
    /// <exception cref="CliException">The endpoints belong to several clusters.</exception>
    public async Task<Uri[]> FindAsync(CancellationToken stop)
    {
        (Uri Url, ResponseHeader Header)[] found = await IdentifyAsync(endpoints, stop);
        if (ClusterGuard.Disagreement(found.Select(static one => (one.Url, one.Header.ClusterId))) is { } problem)
        {
            throw new CliException(ExitCode.Precondition, $"Cannot recover: {problem}. Nothing was changed.");
        }

        if (found.Length == 0) { return endpoints; }
        _cluster = found[0].Header.ClusterId;
        ulong[] given = [.. found.Select(static one => one.Header.MemberId)];
        HashSet<Uri> tried = [.. endpoints];
        do
        {
            foreach ((Uri url, ResponseHeader header) in found.Where(IsNewMember))
            {
                _running[header.MemberId] = new(header.MemberId, url, access.Connect(url));
            }

            while (await IntroduceAsync(stop)) { stop.ThrowIfCancellationRequested(); }
            IEnumerable<Uri> next = UrlsOf(_known.Values.Where(one => !_running.ContainsKey(one.Id))).Where(MayLogIn);
            found = await IdentifyAsync([.. next.Where(tried.Add)], stop);
        }
        while (found.Any(IsNewMember));

        for (long start = Stopwatch.GetTimestamp(); LacksLinks() && Stopwatch.GetElapsedTime(start) < ConnectTime;)
        {
            await Task.Delay(BetweenCalls, stop);
            await IntroduceAsync(stop);
        }

        // A member on the other side of a partition must not answer in place of those that the operator has chosen.
        Uri[] planners =
        [
            .. from member in Survivors
               where given.Contains(member.Id) || member.Answer?.Connected.Intersect(given).Any() == true
               orderby member.Answer?.Connected.Count descending, member.Answer?.MapIndex descending
               select member.Url,
        ];
        return planners.Length > 0 ? planners : [.. _running.Values.Select(static member => member.Url)];
    }

    /// <summary>Refuses a plan that leaves out a member which answers at an endpoint or at its client URL.</summary>
    /// <exception cref="CliException">One answers.</exception>
    public async Task RequireAllInAsync(RecoveryPlanResponse plan, CancellationToken stop)
    {
        HashSet<ulong> settled =
            [.. plan.Survivors.Concat(plan.IsBegun ? plan.GivenUp : []).Select(static one => one.Id), .. GivenUp];
        RecoveryMember[] others = [.. plan.GivenUp.Concat(_known.Values).Where(one => !settled.Contains(one.Id))];
        foreach ((Uri url, ResponseHeader header) in await IdentifyAsync([.. endpoints.Union(UrlsOf(others))], stop))
        {
            if (header.ClusterId != plan.Header.ClusterId || settled.Contains(header.MemberId)) { continue; }
            string name = others.FirstOrDefault(one => one.Id == header.MemberId)?.Name ?? Table.Hex(header.MemberId);
            string refusal = _running.Values.FirstOrDefault(static one => one.Refusal is not null) is { } refusing
                ? $" The member at {refusing.Url.OriginalString} could not be told of the others: {refusing.Refusal}."
                : "";
            throw new CliException(
                ExitCode.Precondition,
                TerminalText.Clean(
                    $"Member {name} still answers at {url.OriginalString}, but the other members "
                    + $"({PrintedPlan.Names(plan.Survivors)}) cannot reach it.{refusal} Repair the network, or stop "
                    + "that member if it is to be given up. Nothing was changed."));
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (Running member in _running.Values) { member.Client.Dispose(); }
    }

    private static IEnumerable<Uri> UrlsOf(IEnumerable<RecoveryMember> members) => members
        .SelectMany(static member => member.ClientUrls)
        .Select(static url => Uri.TryCreate(url, UriKind.Absolute, out Uri? uri) ? uri : null).OfType<Uri>()
        .Where(static uri => uri.Scheme is "http" or "https");

    private bool IsNewMember((Uri Url, ResponseHeader Header) found) =>
        found.Header.ClusterId == _cluster && !_running.ContainsKey(found.Header.MemberId);

    // A password that the operator sends with TLS must not reach another member without it.
    private bool MayLogIn(Uri url) => url.Scheme == "https" || endpoints.Any(static one => one.Scheme == "http");

    private bool LacksLinks() => Answers.Any()
        && !Answers.Any(answer => Survivors.All(member => answer.Connected.Contains(member.Id)));

    // Returns true if a member has named one that the others have yet to be told of.
    private async Task<bool> IntroduceAsync(CancellationToken stop)
    {
        var request = new RecoveryIntroduceRequest { Members = { _known.Values } };
        await Task.WhenAll(_running.Values.Where(static one => one.Refusal is null).Select(async member =>
        {
            try
            {
                member.Answer = await member.Client.CallAsync(Rpcs.RecoveryIntroduce, request, CallTime, stop);
            }
            catch (RpcFailure e)
            {
                // An older release lacks the call. It takes part if it knows the others already.
                member.Refusal = e.Message;
            }
        }));

        // The newest records have the newest addresses.
        foreach (RecoveryMember member in Answers.OrderBy(static one => one.MapIndex).SelectMany(one => one.Members))
        {
            _known[member.Id] = member;
        }

        return _known.Count > request.Members.Count;
    }

    private async Task<(Uri Url, ResponseHeader Header)[]> IdentifyAsync(Uri[] urls, CancellationToken stop)
    {
        ResponseHeader?[] headers = await Task.WhenAll(urls.Select(url => IdentifyAsync(url, stop)));
        stop.ThrowIfCancellationRequested();
        return [.. from one in urls.Zip(headers) where one.Second is not null select (one.First, one.Second!)];
    }

    // The address may belong to another machine by now, so it gets no password.
    private async Task<ResponseHeader?> IdentifyAsync(Uri url, CancellationToken stop)
    {
        using var client = new RpcClient([url], IdentifyTime, RetryRules.Never, access.Tls);
        try
        {
            return (await client.CallAsync(Rpcs.Status, new(), IdentifyTime, stop)).Header;
        }
        catch (RpcFailure e) when (e.WasSent)
        {
            // With authentication enabled, the status needs a login and this call does not.
            return (await client.Typed.Calls.RunAsync(
                Rpcs.AuthStatus, new(), Repeat.Freely, IdentifyTime, CancellationToken.None, read: new("any")))
                .Answer?.Header;
        }
        catch (RpcFailure)
        {
            return null;
        }
    }

    private sealed record Running(ulong Id, Uri Url, RpcClient Client)
    {
        public RecoveryIntroduceResponse? Answer { get; set; }

        public string? Refusal { get; set; }
    }
}
