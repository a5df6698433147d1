using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Keyspaces;

/// <summary><c>quorate site list|add|remove|replace</c>.</summary>
internal static class SiteCommand
{
    private const string ExitCodes = " Exit code 3 if that is not possible now, 5 if the outcome is unknown.";

    /// <summary>Creates the command.</summary>
    public static Command Create() => new Verb(
        "site", "Manage the sites of available keyspaces. A site holds all data and accepts writes on its own.",
        "quorate site list", "quorate site add carts --region ap", "quorate site replace carts 4 --yes")
    {
        List(),
        Change(
            new("add", "Add a site, which the other sites then fill." + ExitCodes,
                "quorate site add carts", "quorate site add carts --region ap"),
            adds: true, removes: false),
        Change(
            new("remove", "Delete a site, with the writes that it has not sent to another site." + ExitCodes,
                "quorate site remove carts 4 --yes", "quorate site remove carts 4 --write 2 --yes"),
            adds: false, removes: true),
        Change(
            new("replace", "Delete a lost site, and add an empty one, which the other sites then fill." + ExitCodes,
                "quorate site replace carts 4 --yes"),
            adds: true, removes: true),
    };

    private static Verb List()
    {
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "list", "List all sites with their keyspace, region, state and members.",
            "quorate site list", "quorate site list --format json")
        {
            endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            KeyspaceListResponse seen = await VerbCalls.CallAsync(
                client, Rpcs.KeyspaceList, new KeyspaceListRequest(), wait, isWrite: false, cancellationToken);
            seen = new() { Header = seen.Header, Keyspaces = { seen.Keyspaces.Where(static k => k.Sites.Count > 0) } };
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, seen); }
            else { Write(output, seen, await ShardCommand.NamesAsync(client, wait, cancellationToken)); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static void Write(TextWriter output, KeyspaceListResponse seen, Dictionary<ulong, string> names) =>
        Table.Write(
            output,
            [
                ["KEYSPACE", "SITE", "REGION", "STATE", "SIZE", "W", "R", "MEMBERS"],
                .. seen.Keyspaces.SelectMany(static keyspace => keyspace.Sites, (keyspace, site) => (string[])
                [
                    keyspace.Name, $"{site.Shard}", site.Region.Length > 0 ? site.Region : "-",
                    site.IsUnreachable ? "unreachable" : site.IsFilling ? "filling" : "ready", Table.Size(site.DbSize),
                    $"{keyspace.Write}", $"{keyspace.Read}", ShardCommand.Holders(site, names),
                ]),
            ]);

    private static Verb Change(Verb verb, bool adds, bool removes)
    {
        var name = new Argument<string>("keyspace") { Description = "The name of the keyspace." };
        var site = new Argument<ulong>("site") { Description = "The site's number from 'quorate site list'." };
        var region = new Option<string>("--region")
        {
            Description = "The region of the new site, if the keyspace has regions."
                + (removes ? " Default: the region of the old site." : ""),
            HelpName = "name",
        };
        var yes = new Option<bool>("--yes") { Description = "Confirm that the site's unsent writes are lost." };
        var options = new SiteOptions();
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        verb.Add(name);
        if (adds) { verb.Add(region); }
        if (removes)
        {
            verb.Add(site);
            verb.Add(yes);
        }

        Option[] shared = [options.Write, options.Read, options.AcceptLoss, timeout, format];
        verb.Add(endpoints);
        foreach (Option option in shared) { verb.Add(option); }
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            KeyspaceSitesRequest request = options.Change(parsed, parsed.GetValue(name)!);
            if (adds) { (request.Add, request.Region) = (true, parsed.GetValue(region) ?? ""); }
            if (removes) { request.Remove = Confirmed(parsed.GetValue(site), parsed.GetValue(yes)); }
            using RpcClient client = Common.Client(parsed, endpoints);
            KeyspaceResponse response = await VerbCalls.CallAsync(
                client, Rpcs.KeyspaceSites, request, Common.TimeoutOf(parsed, timeout), isWrite: true,
                cancellationToken);
            KeyspaceCommand.Tell(
                parsed, format, response,
                !adds ? $"site {request.Remove} removed"
                : $"site {response.Shard} {(removes ? $"replaces site {request.Remove}" : "added")}; for progress, "
                    + "run: quorate site list");
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static ulong Confirmed(ulong site, bool isConfirmed) => site != 0 && isConfirmed ? site
        : throw new CliException(
            ExitCode.Usage,
            site == 0
                ? "There is no site 0. 'quorate site list' lists the sites."
                : $"This would permanently delete the writes that site {site} has not sent to another site. Add --yes "
                    + "to confirm. Nothing was changed.");
}
