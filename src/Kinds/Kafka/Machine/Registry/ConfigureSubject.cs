using Quorate.Core;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>Sets or removes a subject's mode, or its other settings.</summary>
/// <param name="Subject">The subject. It is empty for the defaults.</param>
/// <param name="IsMode">True if the command concerns the mode.</param>
/// <param name="Settings">The settings to change. Without any, the subject inherits them again.</param>
public sealed record ConfigureSubject(string Subject, bool IsMode, SubjectSettings Settings)
{
    internal const byte Number = 0x72;

    private bool Removes => Settings == new SubjectSettings();

    /// <summary>Writes the command.</summary>
    public void Write(ByteWriter to)
    {
        to.U8(Number);
        to.Text(Subject);
        to.Bool(IsMode);
        Settings.Write(to);
    }

    /// <summary>True if the command may add a row for a subject.</summary>
    internal static bool NeedsQuota(ByteReader from) =>
        Read(ref from) is { Removes: false, Subject.Length: > 0 };

    internal static RegistryReply Apply(ref ByteReader from, StreamState state)
    {
        ConfigureSubject command = Read(ref from);
        (string subject, _, SubjectSettings settings) = command;
        if (!from.AtEnd || !settings.IsValid || settings.NeededLevel > state.Level
            || (subject.Length > 0 && !SubjectNames.IsValid(subject)))
        {
            return RegistryReply.Malformed;
        }

        // An import chooses among the ids of all subjects.
        string scope = settings.Mode == SubjectSettings.Import ? "" : subject;
        return RegistryReply.Authorize(state, AclOperation.AlterConfigs, scope) ?? command.Run(state.Store);
    }

    private static ConfigureSubject Read(ref ByteReader from) =>
        new(from.Text(), from.Bool(), SubjectSettings.Read(ref from));

    private RegistryReply Run(IStoreWriter store)
    {
        if (!IsMode && SubjectSettings.Effective(store, Subject).IsReadOnly) { return RegistryReply.ReadOnly; }
        var old = SubjectSettings.Own(store, Subject);
        SubjectSettings next = !Removes ? Settings.Over(old) : IsMode ? old with { Mode = "" } : new(Mode: old.Mode);
        var value = new ByteWriter(48);
        next.Write(value);
        if (next == new SubjectSettings()) { store.Delete(SchemaRows.Settings(Subject)); }
        else { store.Put(SchemaRows.Settings(Subject), value.Written); }
        return RegistryReply.Of();
    }
}
