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
        var join = new Option<bool>("--join") { Description = "Prepare further members for the cluster in --dir." };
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
            members, directory, join, hosts,
        };
        verb.SetAction(parsed =>
        {
            string[] names = parsed.GetValue(hosts) is { } text ? CertCommand.ParseHosts(text) : [];
            if (parsed.GetValue(directory) is not { Length: > 0 } root)
            {
                throw new CliException(ExitCode.Usage, "--dir is empty. Specify a directory.");
            }

            try
            {
                TextWriter output = parsed.InvocationConfiguration.Output;
                Run(new ClusterFiles(root), parsed.GetValue(members)!, parsed.GetValue(join), names, output);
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
        PlannedMember[] known = files.ReadMembers();
        if (joins && known.Length == 0)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"--join needs the directory that 'quorate init' has prepared for the cluster, but {files.Root} lists "
                + "no members. Name that directory in --dir.");
        }

        List<PlannedMember> all = [.. known.Where(one => joins && texts.All(text => text.Split('=')[0] != one.Name))];
        foreach (string text in texts) { all.Add(PlannedMember.Parse(text, all)); }
        PlannedMember[] members = [.. all.TakeLast(texts.Length)];
        bool isRepeated = members.All(one => known.Contains(one) && !files.LacksAnyHost(one, hosts));
        if (isRepeated) { output.WriteLine($"{files.Root} already has these members. Nothing was changed."); }
        else if (known.Any(one => !joins || members.Any(member => member.Name == one.Name)))
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{files.Root} was prepared with other members or hosts: {string.Join(' ', known.AsEnumerable())}. "
                + "Nothing was changed. To add members, name only the new ones and add --join. For another cluster, "
                + "use another --dir.");
        }
        else if (joins) { files.Join(members, hosts); }
        else if (members.Length <= ClusterRules.MaxFounders) { files.Found(members, hosts); }
        else
        {
            throw new CliException(
                ExitCode.Usage,
                $"A cluster starts with at most {ClusterRules.MaxFounders} members. Add the others with --join.");
        }

        InitInstructions.Write(output, files, members, joins);
    }
}
