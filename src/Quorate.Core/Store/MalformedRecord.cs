namespace Quorate.Core;

/// <summary>
/// A state machine trusts its store, so it reports a malformed record as a bug. Code that may give it the records of a
/// backup uses this class to recognize that report.
/// </summary>
public static class MalformedRecord
{
    /// <summary>True if a malformed record can cause the exception. It never causes a failure of a disk.</summary>
    public static bool MayCause(Exception failure) => failure is InvalidDataException or InvariantException
        or ArgumentException or IndexOutOfRangeException or ArithmeticException or FormatException
        or KeyNotFoundException or NullReferenceException or NotSupportedException
        or (InvalidOperationException and not ObjectDisposedException);
}
