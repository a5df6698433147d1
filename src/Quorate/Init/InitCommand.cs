using System.CommandLine;
using System.Security.Cryptography;
using Quorate.Certs;
using Quorate.Cli;
using Quorate.Settings;

namespace Quorate.Init;

/// <summary><c>quorate init</c>.</summary>
internal static class InitCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create()
    {
        var members = new Argument<string[]>("members")
        {
            Description = "NAME=HOST for each member, with the host name or IP address at which clients and other "
                + "members reach it. NAME=HOST:PORT moves the client port from 2379, and all other ports with it. "
                + "Members on the same host get ports that are 100 apart.",
            Arity = ArgumentArity.OneOrMore,
        };
        var directory = new Option<string>("--dir")
        {
            Description = "Directory for the settings and secrets. Default: cluster.",
            HelpName = "path",
            DefaultValueFactory = _ => "cluster",
        };
        var join = new Option<bool>("--join")
        {
            Description = "Prepare further members for the cluster in --dir. They may have the names of members that "
                + "you have removed.",
        };
        var audit = new Option<string?>("--audit-dir")
        {
            Description = "A directory on each member's host, in which the member writes its audit log as "
                + "NAME.audit.jsonl. Default: no audit log, or with --join the place that the other members use.",
            HelpName = "path",
        };
        var hosts = new Option<string?>("--hosts")
        {
            Description = "Further comma-separated host names and IP addresses for the certificates, such as those "
                + "of a load balancer.",
            HelpName = "hosts",
        };
        var verb = new Verb(
            "init",
            "Prepare a secure cluster, and print how to start it and connect. It has TLS, a root login, the lock, "
            + "encryption at rest and a backup key. The command overwrites nothing. Exit code 3 if --dir holds "
            + "anything else.",
            "quorate init a=10.0.0.1 b=10.0.0.2 c=10.0.0.3", "quorate init d=10.0.0.4 --join",
            "quorate init a=localhost b=localhost c=localhost --dir trial")
        {
            members, directory, join, hosts, audit,
        };
        verb.SetAction(parsed =>
        {
            string[] names = parsed.GetValue(hosts) is { } text ? CertCommand.ParseHosts(text) : [];
            if (parsed.GetValue(directory) is not { Length: > 0 } root)
            {
                throw new CliException(ExitCode.Usage, "--dir is empty. Specify a directory.");
            }

            if (parsed.GetValue(audit) is "")
            {
                throw new CliException(ExitCode.Usage, "--audit-dir is empty. Specify a directory.");
            }

            try
            {
                TextWriter output = parsed.InvocationConfiguration.Output;
                var files = new ClusterFiles(root) { AuditDirectory = parsed.GetValue(audit) };
                Run(files, parsed.GetValue(members)!, parsed.GetValue(join), names, output);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
            {
                throw new CliException(ExitCode.Precondition, e.Message, e);
            }
        });
        return verb;
    }

    private static void Run(ClusterFiles files, string[] texts, bool joins, string[] hosts, TextWriter output)
    {
        PlannedMember[] known = joins ? files.CurrentMembers() : files.ReadMembers();
        PlannedMember[] others = [.. known.Where(one => joins && texts.All(text => text.Split('=')[0] != one.Name))];
        if (joins && known.Length == 0)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"--join needs the directory that 'quorate init' has prepared for the cluster, but {files.Root} lists "
                + "no members. Name that directory in --dir. If it is lost, see 'Rebuild the directory of init' in "
                + "docs/operations/deploy.md.");
        }

        if (joins && others.Length == 0)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{files.Root} lists no other member that these could join. Nothing was changed.");
        }

        List<PlannedMember> all = [.. others];
        foreach (string text in texts) { all.Add(PlannedMember.Parse(text, all)); }
        PlannedMember[] members = [.. all.TakeLast(texts.Length)];
        PlannedMember[] fresh = [.. members.Where(one => !known.Contains(one) || files.Differs(one, hosts))];
        if (fresh is []) { output.WriteLine($"{files.Root} already has these members. Nothing was changed."); }
        else if (joins) { files.Join(fresh, hosts, others); }
        else if (known.Length > 0)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{files.Root} was prepared with other members or options: {string.Join(' ', known.AsEnumerable())}. "
                + "Nothing was changed. To add members, name only the new ones and add --join. For another cluster, "
                + "use another --dir.");
        }
        else if (members.Length <= ClusterRules.MaxFounders) { files.Found(members, hosts); }
        else
        {
            throw new CliException(
                ExitCode.Usage,
                $"A cluster starts with at most {ClusterRules.MaxFounders} members. Add the others with --join.");
        }

        foreach (string name in fresh.Select(static one => one.Name).Intersect(known.Select(static one => one.Name)))
        {
            output.WriteLine($"If the cluster still has a member {name}, first run: quorate member remove {name}");
        }

        InitInstructions.Write(output, files, members, others);
    }
}
