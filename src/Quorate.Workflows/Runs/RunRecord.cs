using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Quorate.Client;

namespace Quorate.Workflows.Runs;

/// <summary>A run as it is stored: the value of one key, JSON that people can read. What becomes of it is decided here, without any effect.</summary>
internal sealed record RunRecord
{
    public const int LatestFormat = 1;
    public const int MostStateBytes = 1024 * 1024; // A write has at most 1.5 MiB, and a step may write keys of its own with it.

    /// <summary>What it waits for when no instance can go on with it.</summary>
    public const string Stranded = "no instance can go on: none has all of its steps and can read its state";

    private const int MostErrorCharacters = 1000;

    // Umlauts stay what they are: whoever shows the text escapes it.
    private static readonly RunJson Json = new(new JsonSerializerOptions(RunJson.Default.Options) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });

    /// <summary>An instance leaves runs of a later format to others.</summary>
    public int Format { get; init; } = LatestFormat;

    public required RunStatus Status { get; init; }

    /// <summary>Steps yet to be carried out, the first one now; or to be compensated.</summary>
    public required ImmutableArray<string> Next { get; init; }

    /// <summary>Steps that were carried out; or compensated.</summary>
    public required ImmutableArray<string> Done { get; init; }

    public required JsonElement State { get; init; }

    /// <summary>How often the first of <see cref="Next"/> has failed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Failures { get; init; }

    public string? Error { get; init; }

    public string? Reason { get; init; }

    /// <summary>Nothing happens before.</summary>
    public DateTimeOffset? Due { get; init; }

    /// <summary>The instance that carries it out; whoever finds it gone may take over.</summary>
    public string? Owner { get; init; }

    public DateTimeOffset Started { get; init; }

    public DateTimeOffset? Ended { get; init; }

    /// <summary>The trace it was started in, as <c>traceparent</c>.</summary>
    public string? Trace { get; init; }

    [JsonIgnore]
    public bool HasEnded => Status is RunStatus.Completed or RunStatus.Compensated;

    public static RunRecord Begin(Workflow workflow, JsonElement state, DateTimeOffset now) => new RunRecord
    {
        Status = RunStatus.Running,
        Next = [.. workflow.Steps.Where(static step => !step.IsFormer).Select(static step => step.Name)],
        Done = [],
        State = state,
        Started = now,
    }.Settled(workflow, now);

    public static RunRecord? Parse(Blob value)
    {
        try
        {
            RunRecord? run = JsonSerializer.Deserialize(value.Memory.Span, Json.RunRecord);
            return run is null || run.Next.IsDefault || run.Done.IsDefault || (run.Next.IsEmpty && !run.HasEnded) ? null : run;
        }
        catch (JsonException)
        {
            return null; // Somebody else's key.
        }
    }

    public Blob ToBlob() => Blob.FromMemory(JsonSerializer.SerializeToUtf8Bytes(this, Json.RunRecord));

    /// <summary>The first step is done, or compensated.</summary>
    public RunRecord Succeeded(JsonElement state, Workflow workflow, DateTimeOffset now) =>
        (this with { State = state, Done = Done.Add(Next[0]), Next = Next.RemoveAt(0), Failures = 0, Error = null, Due = null }).Settled(workflow, now);

    /// <summary>An attempt of the first step failed: another follows, or the run compensates. A compensation is never given up.</summary>
    public RunRecord Failed(string error, StepOptions options, Workflow workflow, DateTimeOffset now, double random)
    {
        if (Status == RunStatus.Running && Failures + 1 >= options.Attempts) { return Compensate(error, workflow, now); }
        return this with { Failures = Failures + 1, Error = Short(error), Due = now + options.PauseAfter(Failures + 1, random) };
    }

    /// <summary>Turns back. The first step is compensated too: it may have been begun, and nobody knows what became of it.</summary>
    public RunRecord Compensate(string reason, Workflow workflow, DateTimeOffset now) => (this with
    {
        Status = RunStatus.Compensating,
        Reason = Short(reason),
        Next = [.. Next.Take(1).Concat(Done.Reverse()).Where(step => workflow.Find(step) is not { Compensation: null })],
        Done = [],
        Failures = 0,
        Error = null,
        Due = null,
    }).Settled(workflow, now);

    private static string Short(string text) => text.Length <= MostErrorCharacters ? text : text[..MostErrorCharacters] + "...";

    // What follows from where it is now: its end, or how long it waits.
    private RunRecord Settled(Workflow workflow, DateTimeOffset now)
    {
        if (Next.IsEmpty)
        {
            return this with { Status = Status == RunStatus.Running ? RunStatus.Completed : RunStatus.Compensated, Ended = now, Owner = null };
        }

        TimeSpan time = Status == RunStatus.Running ? workflow.Find(Next[0])?.Time ?? default : default;
        return time > TimeSpan.Zero ? this with { Due = now + time } : this;
    }
}

/// <summary>Reads and writes it without reflection.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(RunRecord))]
internal sealed partial class RunJson : JsonSerializerContext;
