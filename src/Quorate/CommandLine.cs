using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.Net.Sockets;
using Quorate.Amqp.Verbs;
using Quorate.Apply;
using Quorate.Auth;
using Quorate.Backup;
using Quorate.Bench;
using Quorate.Certs;
using Quorate.Check;
using Quorate.Dev;
using Quorate.Doctor;
using Quorate.Doors;
using Quorate.DynamoDb.Verbs;
using Quorate.DynamoDb.Verbs.Cap;
using Quorate.Health;
using Quorate.Host;
using Quorate.Init;
using Quorate.Inspect;
using Quorate.Kafka.Verbs;
using Quorate.Keyspaces;
using Quorate.Kv;
using Quorate.Leases;
using Quorate.Locks;
using Quorate.Maintenance;
using Quorate.Members;
using Quorate.Migrate;
using Quorate.Node.Files;
using Quorate.Placements;
using Quorate.Recovery;
using Quorate.S3.Verbs;
using Quorate.Sim;
using Quorate.StateMachines;
using Quorate.Transactions;

namespace Quorate.Cli;

/// <summary>The tree of verbs, and what every verb has in common: usage errors, exceptions, exit codes.</summary>
internal static class CommandLine
{
    /// <summary>All verbs. To add one: its class, and a line in one of these groups.</summary>
    /// <param name="catalog">The kinds that can be restored. Null: those of the server.</param>
    public static RootCommand Create(Catalog? catalog = null)
    {
        var root = new GroupedCommands(
            "Quorate is a Raft-replicated data store that serves the etcd, Redis, Kafka, S3, DynamoDB, AMQP and SQS "
            + "protocols from separate keyspaces. To try it, run 'quorate dev', which starts a local cluster of three "
            + "members.");
        root.Add("Run Quorate",
        [
            DevCommand.Create(CapLab.Experiment),
            InitCommand.Create(),
            StartCommand.Create(),
            EtcdCommand.Create(),
        ]);
        root.Add("Work with data",
        [
            KeysCommand.Create(),
            WatchCommand.Create(),
            LeaseCommand.Create(),
            LockCommand.Create(),
            ElectCommand.Create(),
            TransactionCommand.Create(),
            StreamCommand.Create(),
            QueueCommand.Create(),
            S3Command.Create(),
            DynamoDbCommand.Create(),
            SqsCommand.Create(),
        ]);
        root.Add("Operate a cluster",
        [
            StatusCommand.Create(),
            HealthCommand.Create(),
            DoctorCommand.Create(),
            ApplyCommand.Create(),
            KeyspaceCommand.Create(),
            MemberCommand.Create(),
            ClusterCommand.Create(),
            ShardCommand.Create(),
            SiteCommand.Create(),
            AlarmCommand.Create(),
            DefragCommand.Create(),
        ]);
        root.Add("Control access",
        [
            UserCommand.Create(),
            RoleCommand.Create(),
            AuthCommand.Create(),
            CertCommand.Create(),
        ]);
        root.Add("Back up, recover and migrate",
        [
            BackupCommand.Create(),
            RestoreCommand.Create(catalog ?? DoorTable.Kinds.Catalog),
            SnapshotCommand.Create(),
            RecoverCommand.Create(),
            MigrateCommand.Create(),
            InspectCommand.Create(),
        ]);
        root.Add("Test and benchmark",
        [
            ResetVerb.Create(),
            BenchCommand.Create(),
            SimCommand.Create(),
            CheckCommand.Create(),
        ]);
        root.Add("About this program",
        [
            HelpCommand.Create(),
            VersionCommand.Create(),
            CompletionsCommand.Create(),
        ]);
        CommandAliases.AddTo(root);
        foreach (Option option in root.Options)
        {
            if (option is HelpOption) { option.Action = new HelpPage(); }
            if (option is VersionOption) { option.Action = new VersionLine(); }
        }

        return root;
    }

    /// <summary>Parses a command line. Arguments are data, so <c>@daily</c> does not name a file of options.</summary>
    /// <param name="args">Without the program's name.</param>
    /// <param name="catalog">The kinds that can be restored. Null: those of the server.</param>
    public static ParseResult Parse(string[] args, Catalog? catalog = null)
    {
        var configuration = new ParserConfiguration { ResponseFileTokenReplacer = null };
        ParseResult parsed = Create(catalog).Parse(args, configuration);
        if (parsed.Action is not HelpPage || parsed.CommandResult.Command.Arguments.Count == 0) { return parsed; }

        // The library reads /h as --help, but it is also a key and a path.
        RootCommand root = Create(catalog);
        root.Options.OfType<HelpOption>().Single().Aliases.Remove("/h");
        return root.Parse(args, configuration);
    }

    /// <summary>Runs a command line.</summary>
    /// <param name="args">Without the program's name.</param>
    /// <param name="output">For answers.</param>
    /// <param name="error">For everything else.</param>
    /// <param name="catalog">The kinds that can be restored. Null: those of the server.</param>
    /// <param name="clock">The clock on which a restore into a data directory waits. Null: the system's.</param>
    /// <returns>An <see cref="ExitCode"/>.</returns>
    public static async Task<int> RunAsync(
        string[] args, TextWriter output, TextWriter error, Catalog? catalog = null, TimeProvider? clock = null)
    {
        output.NewLine = error.NewLine = "\n"; // Also on Windows, as etcdctl does.
        if (ProgramName.IsEtcd) { args = ["etcd", .. args]; }

        // etcd's flags follow Go's rules (-name x, --name=x), which the parser of all other verbs does not know.
        if (args is ["etcd", .. string[] etcdArgs]) { return await Guard(() => EtcdCommand.RunAsync(etcdArgs, output, error), error); }

        ParseResult parsed = ParseAlone(args) ?? Parse(args, catalog);
        if (CommandPath.Of(parsed.RootCommandResult.Command, args) is { Unknown: not null } path)
        {
            error.WriteLine(path.Refusal);
            return (int)ExitCode.Usage;
        }

        if (UsageErrors.Of(parsed, args) is [_, ..] problems)
        {
            foreach (string problem in problems) { error.WriteLine(problem); }
            error.WriteLine($"See '{HelpPage.PathOf(parsed.CommandResult)} --help'.");
            return (int)ExitCode.Usage;
        }

        if (PathArguments.Problem(parsed) is { } misnamed)
        {
            error.WriteLine(misnamed);
            return (int)ExitCode.Usage;
        }

        return await Guard(
            () => parsed.InvokeAsync(new Invocation(clock)
            {
                Output = output,
                Error = error,
                EnableDefaultExceptionHandler = false,
                ProcessTerminationTimeout = null, // Every verb that runs on handles signals itself.
            }),
            error);
    }

    // Building all commands takes the JIT half a second, in each process of "dev". Help and errors still need them.
    private static ParseResult? ParseAlone(string[] args)
    {
        if (args is not ["dev" or "start", ..]) { return null; }
        Command only = args[0] == "dev" ? DevCommand.Create(CapLab.Experiment) : StartCommand.Create();
        var root = new RootCommand { only };
        ParseResult parsed = root.Parse(args, new ParserConfiguration { ResponseFileTokenReplacer = null });
        return parsed.Action == only.Action ? parsed : null;
    }

    private static async Task<int> Guard(Func<Task<int>> run, TextWriter error)
    {
        try
        {
            return await run();
        }
        catch (CliException e)
        {
            error.WriteLine(VerbCalls.WithoutPrefix(e.Message));
            if (e.Code == ExitCode.CannotConnect
                && e.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
            {
                error.WriteLine("Check the address, and that the server runs. 'quorate dev' starts a local cluster.");
            }

            return (int)e.Code;
        }
        catch (TextDecodingException e)
        {
            error.WriteLine($"Line {e.Line} of the input is not valid {e.EncodingName}. Save it as UTF-8.");
            return (int)ExitCode.Usage;
        }
        catch (IOException e) when (e is BackupKeyException or Node.Encryption.MasterKeyException)
        {
            error.WriteLine(e.Message);
            return (int)ExitCode.Precondition;
        }
        catch (Quorate.Core.CorruptFileException e)
        {
            error.WriteLine(e.Message);
            return (int)ExitCode.Integrity;
        }
        catch (IOException e) when (e is Node.Encryption.MasterKeyException or Replication.WrongDataDirectoryException)
        {
            error.WriteLine(e.Message);
            return (int)ExitCode.Precondition;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            error.WriteLine(VerbCalls.WithoutPrefix(e.Message));
            return (int)ExitCode.Failed;
        }
    }

    private sealed class VersionLine : SynchronousCommandLineAction
    {
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            parseResult.InvocationConfiguration.Output.WriteLine($"quorate {BuildInfo.Version}");
            return 0;
        }
    }
}
