using System.Collections.Immutable;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Registry;

namespace Quorate.Kafka.Door.Registry;

/// <summary>The calls that delete versions, and those about the configuration and the mode.</summary>
internal static class SubjectAdmin
{
    // Confluent names the level differently in a change and in a description.
    private const string NewLevel = "compatibility";
    private const string CurrentLevel = "compatibilityLevel";
    private const string Validate = "validateNewSchemas";

    public static async ValueTask DeleteAsync(RegistryCall call)
    {
        var command = new DeleteSchemas(call.Subject, call.Version, call.Flag("permanent"));
        if (command.IsPermanent) { call.Details.Add(new("permanent", "true")); }
        string numbers = string.Join(',', (await call.ProposeAsync(command.Write).ConfigureAwait(false)).Numbers);
        await call.Reply(command.Version == 0 ? $"[{numbers}]" : numbers).ConfigureAwait(false);
    }

    public static ValueTask Describe(RegistryCall call, bool isMode)
    {
        if (Inherits(call, isMode) && !call.Flag("defaultToGlobal"))
        {
            throw new RegistryException(
                isMode ? RegistryError.NoMode : RegistryError.NoConfig,
                $"Subject '{call.Subject}' does not have subject-level {(isMode ? "mode" : NewLevel)} configured");
        }

        Write(call, SubjectSettings.Effective(call.View, call.Subject), isMode, CurrentLevel);
        return default;
    }

    public static async ValueTask SetAsync(RegistryCall call, bool isMode)
    {
        SubjectSettings settings = isMode
            ? new(Mode: Choose(call.Body.Text("mode"), SubjectSettings.Modes, RegistryError.InvalidMode, "mode"))
            : ReadConfig(call.Body);
        call.Details.Add(isMode ? new("mode", settings.Mode) : new(NewLevel, settings.Level));
        if (settings.Normalizes is { } isOn) { call.Details.Add(new("normalize", isOn ? "true" : "false")); }
        if (settings.Validates is { } checks) { call.Details.Add(new(Validate, checks ? "true" : "false")); }
        call.DemandLevel(settings.NeededLevel, "This setting");

        // KafkaJS sets the level whenever it registers a schema. A producer may confirm the one that applies.
        bool isConfirmation = settings == new SubjectSettings(SubjectSettings.Effective(call.View, call.Subject).Level)
            && call.May(call.Subject, AclOperation.Write) && !call.May(call.Subject, AclOperation.AlterConfigs);
        if (!isConfirmation)
        {
            await call.ProposeAsync(new ConfigureSubject(call.Subject, isMode, settings).Write).ConfigureAwait(false);
        }

        Write(call, settings, isMode, NewLevel);
    }

    public static async ValueTask UnsetAsync(RegistryCall call, bool isMode)
    {
        call.Details.Add(new(isMode ? "mode" : NewLevel, "default"));
        if (Inherits(call, isMode)) { throw new RegistryException(RegistryReply.NoSubject(call.Subject)); }
        var old = SubjectSettings.Effective(call.View, call.Subject);
        await call.ProposeAsync(new ConfigureSubject(call.Subject, isMode, new()).Write).ConfigureAwait(false);
        Write(call, old, isMode, CurrentLevel);
    }

    // Every user may read the defaults.
    private static bool Inherits(RegistryCall call, bool isMode)
    {
        if (call.Subject.Length == 0) { return false; }
        if (!call.May(call.Subject, AclOperation.DescribeConfigs)) { call.Demand(call.Subject); }
        var own = SubjectSettings.Own(call.View, call.Subject);
        return isMode ? own.Mode.Length == 0 : !own.HasConfig;
    }

    private static SubjectSettings ReadConfig(RequestFields body)
    {
        if (body.Used.Except([NewLevel, CurrentLevel, "normalize", Validate]).FirstOrDefault() is { } other)
        {
            throw RegistryException.Unsupported(other);
        }

        string? level = body.Text(NewLevel) ?? body.Text(CurrentLevel);
        var settings = new SubjectSettings(Normalizes: body.Flag("normalize"), Validates: body.Flag(Validate));
        return level is null && settings.HasConfig
            ? settings
            : settings with { Level = Choose(level, SubjectSettings.Levels, RegistryError.InvalidLevel, NewLevel) };
    }

    private static string Choose(string? value, ImmutableArray<string> known, RegistryError error, string name) =>
        known.FirstOrDefault(one => one.Equals(value, StringComparison.OrdinalIgnoreCase))
        ?? throw new RegistryException(error, $"The field '{name}' must be one of {string.Join(", ", known)}.");

    private static void Write(RegistryCall call, SubjectSettings settings, bool isMode, string levelName)
    {
        call.Json.WriteStartObject();
        if (isMode) { call.Json.WriteString("mode", settings.Mode); }
        if (!isMode && settings.Normalizes is { } normalizes) { call.Json.WriteBoolean("normalize", normalizes); }
        if (!isMode && settings.Validates is { } validates) { call.Json.WriteBoolean(Validate, validates); }
        if (!isMode && settings.Level.Length > 0) { call.Json.WriteString(levelName, settings.Level); }
        call.Json.WriteEndObject();
    }
}
