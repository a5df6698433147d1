using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Doors.Seeding;
using Quorate.Seeding;

namespace Quorate.Apply;

/// <summary><c>quorate apply</c>: applies a seed file to a running cluster.</summary>
internal static class ApplyCommand
{
    private const int MaxListed = 10;

    /// <summary>Creates the command.</summary>
    public static Verb Create()
    {
        var file = new Argument<string>("file")
        {
            Description = "The seed file, in YAML or JSON.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Show the plan, and change nothing." };
        var schema = new Option<bool>("--schema") { Description = "Print the JSON schema of seed files, and exit." };
        (EndpointsOption endpoints, Option<double> timeout) =
            (Common.ClusterEndpoints(), Common.Timeout(30, "for a keyspace that is unavailable"));
        var verb = new Verb(
            "apply",
            "Create the keyspaces, buckets, queues, topics, tables, users and data of a seed file. It shows its plan, "
            + "deletes nothing, and overwrites no data. Exit code 3 if something exists with settings that it cannot "
            + "change.",
            "quorate apply seed.yaml --dry-run", "quorate apply seed.yaml --user root", "quorate apply --schema")
        {
            file, dryRun, schema, endpoints, timeout,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(schema))
            {
                await output.WriteAsync(SeedSchema.ReadText());
                return;
            }

            ExitCode failure = ExitCode.Usage;
            try
            {
                var seed = new SeedFile(parsed.GetValue(file)
                    ?? throw new CliException(ExitCode.Usage, "Name the seed file, as in 'quorate apply seed.yaml'."));
                Uri[] urls = Common.EndpointUris(parsed, endpoints);
                TimeSpan time = Common.TimeoutOf(parsed, timeout);
                EndpointAccess access = endpoints.Access(parsed);
                using RpcClient cluster = access.Connect(urls);
                await VerbCalls.CallAsync(cluster, Rpcs.KeyspaceList, new(), time, isWrite: false, stop);
                bool encrypts = await RemoteLink.GreetAsync(cluster, stop);
                using var run = new SeedRun(seed, one => Link(one.Keyspace.Name), TimeProvider.System, stop)
                {
                    Timeout = time,
                };
                failure = ExitCode.Precondition;
                (long changes, List<SeedData> data) = await ShowPlanAsync(seed, run, encrypts, output);
                failure = ExitCode.Failed;
                if (!parsed.GetValue(dryRun)) { await run.ApplyAsync(data); }
                await output.WriteLineAsync(changes == 0 ? "Nothing to change."
                    : parsed.GetValue(dryRun) ? $"Dry run: {Count(changes, "change")} planned, and none applied."
                    : $"Applied {Count(changes, "change")}.");

                RemoteLink Link(string name) =>
                    new(cluster, (access with { Keyspace = name }).Connect(urls), name, time, stop);
            }
            catch (RpcFailure e)
            {
                throw VerbCalls.Explain(e, isWrite: false);
            }
            catch (SeedException e)
            {
                string state = failure == ExitCode.Failed
                    ? "A part of the plan may have been applied. Remove the cause, and run the command again."
                    : "Nothing was changed.";
                throw new CliException(e.IsTransient ? ExitCode.Failed : failure, $"{e.Message}\n{state}", e);
            }
        });
        return verb;
    }

    private static string Count(long count, string noun) => count == 1 ? $"1 {noun}" : $"{count} {noun}s";

    // Returns the number of changes, and the data of which something is missing.
    private static async Task<(long, List<SeedData>)> ShowPlanAsync(
        SeedFile seed, SeedRun run, bool encrypts, TextWriter output)
    {
        long changes = 0;
        List<SeedData> incomplete = [];
        foreach ((SeedStep step, SeedAction action, string? difference) in await run.PlanAsync(encrypts))
        {
            if (action == SeedAction.None) { continue; }
            Show(step, action == SeedAction.Create ? $"create {step}" : $"update {step}: {difference}");
            changes++;
        }

        foreach (SeedData data in seed.Data)
        {
            (long missing, long kept, SeedStep? last) = (0, 0, null);
            await run.SurveyAsync(data, (entry, state) =>
            {
                last = entry;
                if (!state.Exists && ++missing <= MaxListed) { Show(entry, $"create {entry}"); }
                if (state.Difference is { } why && ++kept <= MaxListed) { Show(entry, $"keep   {entry}: {why}"); }
            });
            if (missing > MaxListed) { Show(last!, $"create {Count(missing - MaxListed, $"more {last!.Type}")}"); }
            if (kept > MaxListed) { Show(last!, $"keep   {Count(kept - MaxListed, $"more changed {last!.Type}")}"); }
            if (missing > 0) { incomplete.Add(data); }
            changes += missing;
        }

        return (changes, incomplete);

        void Show(SeedStep step, string text) => output.WriteLine(TerminalText.Clean(
            $"{step.Keyspace.PadRight(seed.Keyspaces.Keys.Max(static name => name.Length))}  {text}"));
    }
}
