using System.CommandLine;
using System.Text.Json.Nodes;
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
        Option<string> format = Common.Format();
        var verb = new Verb(
            "apply",
            "Create the keyspaces, buckets, queues, topics, tables, users and data of a seed file. It shows its plan, "
            + "deletes nothing, and overwrites no data. Exit code 3 if something exists with settings that it cannot "
            + "change.",
            "quorate apply seed.yaml --dry-run", "quorate apply seed.yaml --user root", "quorate apply --schema")
        {
            file, dryRun, schema, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(schema))
            {
                output.Write(SeedSchema.ReadText());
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
                JsonArray? plan = Common.IsJson(parsed, format) ? [] : null;
                (long changes, List<SeedData> data) = await ShowPlanAsync(seed, run, encrypts, Show);
                failure = ExitCode.Failed;
                if (!parsed.GetValue(dryRun)) { await run.ApplyAsync(data); }
                output.WriteLine(plan is not null
                    ? new JsonObject { ["dryRun"] = parsed.GetValue(dryRun), ["changes"] = changes, ["plan"] = plan }
                        .ToJsonString()
                    : changes == 0 ? "Nothing to change."
                    : parsed.GetValue(dryRun) ? $"Dry run: {Count(changes, "change")} planned, and none applied."
                    : $"Applied {Count(changes, "change")}.");

                void Show(PlanLine line)
                {
                    if (plan is not null) { plan.Add((JsonNode)line.ToJson()); }
                    else { output.WriteLine(line.ToText(seed.Keyspaces.Keys.Max(static name => name.Length))); }
                }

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
        SeedFile seed, SeedRun run, bool encrypts, Action<PlanLine> show)
    {
        long changes = 0;
        List<SeedData> incomplete = [];
        foreach ((SeedStep step, SeedAction action, string? difference) in await run.PlanAsync(encrypts))
        {
            if (action == SeedAction.None) { continue; }
            show(action == SeedAction.Create ? new("create", step) : new("update", step, difference));
            changes++;
        }

        foreach (SeedData data in seed.Data)
        {
            (long missing, long kept, SeedStep? last) = (0, 0, null);
            await run.SurveyAsync(data, (entry, state) =>
            {
                last = entry;
                if (!state.Exists && ++missing <= MaxListed) { show(new("create", entry)); }
                if (state.Difference is { } why && ++kept <= MaxListed) { show(new("keep", entry, why)); }
            });
            if (missing > MaxListed) { show(new("create", last!) { More = missing - MaxListed }); }
            if (kept > MaxListed) { show(new("keep", last!) { More = kept - MaxListed }); }
            if (missing > 0) { incomplete.Add(data); }
            changes += missing;
        }

        return (changes, incomplete);
    }

    // With More, it stands for that many steps of the same type that are not listed.
    private sealed record PlanLine(string Action, SeedStep Step, string? Difference = null)
    {
        public long More { get; init; }

        public string ToText(int keyspaceWidth)
        {
            string subject = More > 0 ? Count(More, $"more {(Action == "keep" ? "changed " : "")}{Step.Type}")
                : Difference is null ? $"{Step}"
                : $"{Step}: {Difference}";
            return TerminalText.Clean($"{Step.Keyspace.PadRight(keyspaceWidth)}  {Action,-6} {subject}");
        }

        public JsonObject ToJson()
        {
            var json = new JsonObject { ["keyspace"] = Step.Keyspace, ["action"] = Action, ["type"] = Step.Type };
            if (More > 0) { json["more"] = More; }
            else { json["name"] = Step.Name; }
            if (More == 0 && Step.Scope.Length > 0) { json["scope"] = Step.Scope; }
            if (Difference is not null) { json["difference"] = Difference; }
            return json;
        }
    }
}
