using System.Collections.Immutable;
using System.Text;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Machine;

/// <summary>Translates the grants of a user of the cluster into ACL rules.</summary>
/// <remarks>Every replica authorizes writes by these rules, so a change of them needs a feature level.</remarks>
internal static class ClusterRules
{
    private const string NoAdministration = "+@all -@admin";

    private const string NoWrites =
        "-@write -publish -spublish -script|flush -script|kill -function|kill";

    // These name no key, but they reveal or change the keys, channels or scripts of other users.
    private const string NoWholeKeyspace =
        "-flushall -flushdb -swapdb -keys -scan -randomkey -cluster|getkeysinslot -client|tracking -pubsub "
        + "-script|flush -script|kill -function";

    private const string NoSubscriptions = "-subscribe -psubscribe -ssubscribe";

    private const string Management =
        "-@all +flushall +flushdb +swapdb +script|flush +script|kill +function|load +function|restore "
        + "+function|delete +function|flush +function|kill +function|list +function|stats";

    /// <summary>The Redis user that stands for a user of the cluster. It has no password that Redis checks.</summary>
    public static AccessUser UserOf(ClusterUser user, ulong version)
    {
        AccessUser current = UserOf(user, user.PasswordRevision, version);
        if (user.History?.Old is not { } old) { return current; }
        current.Twin = UserOf(user, old.Revision, version);
        return current.Twin.Twin = current;
    }

    private static AccessUser UserOf(ClusterUser user, long password, ulong version) => AccessUser.Read(
        Latin1(user.QualifiedName), made: (ulong)password, version,
        user.IsAdministrator ? "on ~* &* +@all" : "on " + RulesOf(user.Grants) + NarrowRulesOf(user.Grants));

    // One selector must allow all keys of a command, so the one for writes has the readable keys too.
    private static string RulesOf(ImmutableArray<KeyspaceGrant> grants)
    {
        string[] readable = Patterns(grants, Privileges.Read);
        string[] writable = Patterns(grants, Privileges.All);
        if (writable is ["*"]) { return $"~* &* {NoAdministration}"; }
        string reads = $"{Each("%R~", readable)} {Each("&", readable)} {NoAdministration} {NoWrites}";
        if (readable is not ["*"]) { reads += " " + NoWholeKeyspace; }
        return writable is []
            ? reads
            : $"{reads} ({Each("%R~", readable)} {Each("~", writable)} {Each("&", writable)} {NoAdministration} "
                + $"{NoWholeKeyspace})";
    }

    // The selectors for rights that separate writing from reading or managing. Only the whole keyspace can be managed.
    private static string NarrowRulesOf(ImmutableArray<KeyspaceGrant> grants)
    {
        if (!grants.Any(static grant => grant.Right > KeyspaceRight.Admin)) { return ""; }
        (string[] readable, string[] writable) =
            (Patterns(grants, Privileges.Read), Patterns(grants, Privileges.Write));
        string writes = writable is []
            ? ""
            : $" ({AccessSelector.Strict} {Each("%R~", readable)} {Each("%W~", writable)} {Each("&", writable)} "
                + $"{NoAdministration} {NoWholeKeyspace} {NoSubscriptions})";
        return Patterns(grants, Privileges.Manage) is ["*"] ? $"{writes} ({Management})" : writes;
    }

    private static string[] Patterns(ImmutableArray<KeyspaceGrant> grants, Privileges privileges)
    {
        string[] patterns =
        [
            .. grants.Where(grant => grant.Privileges.HasFlag(privileges))
                .Select(static grant => AccessPatterns.Escape(Latin1(grant.Prefix)) + (grant.IsExact ? "" : "*")),
        ];
        return patterns.Contains("*") ? ["*"] : patterns;
    }

    private static string Each(string rule, string[] patterns) =>
        string.Join(' ', patterns.Select(pattern => rule + pattern));

    private static string Latin1(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));
}
