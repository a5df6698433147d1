using Quorate.Certs;
using Quorate.Cli;
using Quorate.Doors;
using Quorate.Settings;

namespace Quorate.Init;

/// <summary>What <c>init</c> prints. Indented lines are commands for a POSIX shell, and none shows a secret.</summary>
internal static class InitInstructions
{
    /// <summary>Prints how to start the members. They join the others, or found a cluster if there are none.</summary>
    public static void Write(TextWriter output, ClusterFiles files, PlannedMember[] members, PlannedMember[] others)
    {
        string root = Quoted(files.Root);
        Section(
            $"{files.Root} holds the cluster's secrets. Keep a safe copy: without its keys, no data or backup can be "
            + "read.");
        Section(
            "Copy each member's own directory to its host, and start it there, with its data on another disk.\n"
            + (others.Length > 0
                ? "It needs an empty data directory, and joins as root. If that password has changed, update its "
                    + $"{ClusterFiles.Password} first."
                : "The cluster serves clients once all members have started."),
            members.Select(StartCommand));
        Table.Write(
            output,
            [
                ["TLS port", .. members.Select(static member => member.Name)],
                Row("etcd", static member => member.Client),
                .. PlannedMember.Protocols.Where(one => members.All(member => files.SettingOf(member, one.Key) != ""))
                    .Select(one => Row(one.Title, member => member.UrlOf(one.Scheme))),
                Row("console", static member => member.Console),
                Row("peers", static member => member.Peer),
            ]);
        output.WriteLine();
        Section(
            "Connect as root:",
            [
                $"export QUORATE_ENDPOINTS={Quoted(string.Join(',', members.Select(static one => one.Client)))}",
                $"export QUORATE_CACERT={Quoted(Path.GetFullPath(files.PathOf(ClusterFiles.Authority)))}",
                $"export QUORATE_USER=root QUORATE_PASSWORD=\"$(cat {Quoted(files.PathOf(ClusterFiles.Password))})\"",
                "quorate auth status",
                "ETCDCTL_USER=\"root:$QUORATE_PASSWORD\" etcdctl --endpoints \"$QUORATE_ENDPOINTS\" "
                    + "--cacert \"$QUORATE_CACERT\" put greeting hello",
                .. DoorTable.Kinds.All.Select(
                    kind => kind.SecureExample(new Uri(members[0].UrlOf(kind.Schemes[0]).Text))),
            ]);
        Section(
            "Back up regularly, to another machine's disk. With --incremental, later backups copy only the changes:",
            [
                "quorate backup --all --incremental --to backups --backup-key-file "
                    + Quoted(files.PathOf(ClusterFiles.BackupKey)),
            ]);
        Section(
            files.SettingOf(members[0], SettingKeys.AuditLog) is ""
                ? "These members write no audit log. To get one, add --audit-log FILE to each start command."
                : $"Each member writes the audit log that its {ClusterFiles.Config} names. That directory must exist.");
        Section("To prepare another member:", $"quorate init NAME=HOST --join --dir {root}");
        output.WriteLine(
            $"The certificates last {CertCommand.CertificateDays} days. Renew them in time, and copy each "
            + $"{ClusterFiles.Certificate} to its host:");
        output.WriteLine($"  quorate cert renew {root}/*/{ClusterFiles.Certificate} --dir {root}");

        // A founder's settings describe the birth of the cluster, and the flag overrides them.
        string StartCommand(PlannedMember member) =>
            $"quorate start --config {Quoted(files.PathOf(files.FolderOf(member), ClusterFiles.Config))} "
            + $"--data-dir {member.Name}.quorate"
            + (others.Length > 0 && files.SettingOf(member, SettingKeys.Join) is null or ""
                ? $" --join {Quoted(string.Join(',', others.Select(static one => one.Client)))}"
                : "");

        string[] Row(string title, Func<PlannedMember, ServerUrl> url) =>
            [title, .. members.Select(member => url(member).Text.Split("://")[1])];

        void Section(string text, params IEnumerable<string> commands)
        {
            output.WriteLine(text);
            foreach (string command in commands) { output.WriteLine($"  {command}"); }
            output.WriteLine();
        }
    }

    private static string Quoted(string word) =>
        word.All(static c => char.IsAsciiLetterOrDigit(c) || c is '/' or '.' or ',' or ':' or '-' or '_')
            ? word
            : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
