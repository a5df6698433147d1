using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>The settings of a subject, or the defaults of all. An empty or null setting is inherited.</summary>
/// <param name="Level">One of <see cref="Levels"/>.</param>
/// <param name="Normalizes">True if schemas are normalized even if the request does not ask for it.</param>
/// <param name="Mode">One of <see cref="Modes"/>.</param>
/// <param name="Validates">False if a new schema may have the flaws that an import tolerates.</param>
public sealed record SubjectSettings(
    string Level = "", bool? Normalizes = null, string Mode = "", bool? Validates = null)
{
    /// <summary>The usual mode.</summary>
    public const string ReadWrite = "READWRITE";

    /// <summary>The mode that forbids changes.</summary>
    public const string ReadOnly = "READONLY";

    /// <summary>As the default mode, this also forbids changes of subjects that have a mode of their own.</summary>
    public const string ReadOnlyOverride = "READONLY_OVERRIDE";

    /// <summary>The mode in which clients choose ids.</summary>
    public const string Import = "IMPORT";

    /// <summary>The compatibility levels. The first is the default.</summary>
    public static ImmutableArray<string> Levels { get; } =
        ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];

    /// <summary>The modes.</summary>
    public static ImmutableArray<string> Modes { get; } = [ReadWrite, ReadOnly, ReadOnlyOverride, Import];

    /// <summary>True if a new schema must read the data of earlier ones.</summary>
    public bool ChecksBackward => Level.Split('_')[0] is "BACKWARD" or "FULL";

    /// <summary>True if earlier schemas must read the data of a new one.</summary>
    public bool ChecksForward => Level.Split('_')[0] is "FORWARD" or "FULL";

    /// <summary>True if a setting other than the mode is set.</summary>
    public bool HasConfig => Level.Length > 0 || Normalizes is not null || Validates is not null;

    /// <summary>True if the mode forbids changes.</summary>
    public bool IsReadOnly => Mode is ReadOnly or ReadOnlyOverride;

    /// <summary>The feature level that knows these settings.</summary>
    public int NeededLevel =>
        Validates is null && Mode != ReadOnlyOverride ? FeatureLevel.SchemaRegistry : FeatureLevel.RegistrySettings;

    internal bool IsValid =>
        (Level.Length == 0 || Levels.Contains(Level)) && (Mode.Length == 0 || Modes.Contains(Mode));

    /// <summary>Reads what is set for the subject itself.</summary>
    public static SubjectSettings Own(IStoreReader store, string subject)
    {
        if (!store.TryGet(SchemaRows.Settings(subject), out ReadOnlySpan<byte> value)) { return new(); }
        var reader = new ByteReader(value);
        return Read(ref reader);
    }

    /// <summary>Reads the settings that apply to the subject.</summary>
    public static SubjectSettings Effective(IStoreReader store, string subject)
    {
        SubjectSettings defaults = Own(store, "").Over(new(Levels[0], null, ReadWrite));
        SubjectSettings settings = Own(store, subject).Over(defaults);
        return defaults.Mode == ReadOnlyOverride ? settings with { Mode = ReadOnlyOverride } : settings;
    }

    /// <summary>Selects the versions with which the level compares a new schema, the newest first.</summary>
    public IEnumerable<SubjectVersion> Compared(IEnumerable<SubjectVersion> versions) =>
        versions.Where(static one => !one.IsDeleted).Reverse()
            .Take(Level == "NONE" ? 0 : Level.EndsWith("_TRANSITIVE", StringComparison.Ordinal) ? int.MaxValue : 1);

    internal static SubjectSettings Read(ref ByteReader from) =>
        new(from.Text(), from.Bool() ? from.Bool() : null, from.Text(), from.Remaining > 0 ? from.Bool() : null);

    internal SubjectSettings Over(SubjectSettings other) => new(
        Level.Length > 0 ? Level : other.Level, Normalizes ?? other.Normalizes, Mode.Length > 0 ? Mode : other.Mode,
        Validates ?? other.Validates);

    internal void Write(ByteWriter to)
    {
        to.Text(Level);
        to.Bool(Normalizes is not null);
        if (Normalizes is { } normalizes) { to.Bool(normalizes); }
        to.Text(Mode);
        if (Validates is { } validates) { to.Bool(validates); }
    }
}
