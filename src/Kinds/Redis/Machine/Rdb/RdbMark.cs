namespace Quorate.Redis.Machine;

/// <summary>The bytes in an RDB file that stand where the type of a value could be.</summary>
internal enum RdbMark : byte
{
    Slot = 244,
    Function = 245,
    ModuleData = 247,
    IdleTime = 248,
    Frequency = 249,
    Fact = 250,
    Sizes = 251,
    EndMilliseconds = 252,
    EndSeconds = 253,
    Database = 254,
    End = 255,
}
