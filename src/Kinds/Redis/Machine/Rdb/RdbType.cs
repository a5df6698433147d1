namespace Quorate.Redis.Machine;

/// <summary>How a value is serialized: a byte before it. The numbers are Redis'.</summary>
internal enum RdbType : byte
{
    String = 0,
    List = 1,
    Set = 2,
    SortedSetText = 3,
    Hash = 4,
    SortedSet = 5,
    Module = 7,
    HashZipmap = 9,
    ListZiplist = 10,
    SetIntset = 11,
    SortedSetZiplist = 12,
    HashZiplist = 13,
    ListZiplists = 14,
    Stream5 = 15,
    HashListpack = 16,
    SortedSetListpack = 17,
    ListListpacks = 18,
    Stream70 = 19,
    SetListpack = 20,
    Stream72 = 21,
    ValkeyHashEnding = 22,
    HashEnding = 24,
    HashEndingListpack = 25,
    Stream86 = 26,
    Stream88 = 27,
    Array = 28,
}
