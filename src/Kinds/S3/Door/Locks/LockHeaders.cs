using System.Globalization;
using Quorate.S3.Door.Api;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Locks;

/// <summary>The headers of object lock, and the values that they share with its documents.</summary>
internal static class LockHeaders
{
    private const string ModeHeader = "x-amz-object-lock-mode";
    private const string UntilHeader = "x-amz-object-lock-retain-until-date";
    private const string HoldHeader = "x-amz-object-lock-legal-hold";

    /// <summary>Returns the lock that a request sets on a new object.</summary>
    public static ObjectLock Read(ApiCall call)
    {
        ObjectLock locked = Parse(call);
        if (locked != default) { RequireObjectLock(call); }
        return locked;
    }

    /// <summary>Does the same, whether or not the bucket has object lock.</summary>
    public static ObjectLock Parse(ApiCall call)
    {
        (string? mode, string? until) = (call.Request.Header(ModeHeader), call.Request.Header(UntilHeader));
        string? hold = call.Request.Header(HoldHeader);
        if (mode is null != until is null)
        {
            throw ApiErrors.InvalidArgument($"{UntilHeader} and {ModeHeader} must both be supplied")
                .WithArgument(mode is null ? ModeHeader : UntilHeader);
        }

        return ParseRetention(mode, until, call.Exchange.Now, S3Error.InvalidArgument) with
        {
            LegalHold = hold is null ? LegalHold.None : ParseHold(hold, S3Error.InvalidArgument),
        };
    }

    /// <summary>Describes the lock of a version, as far as the caller may read it.</summary>
    public static void Write(ApiCall call, ObjectLock locked)
    {
        if (locked.Mode != RetentionMode.None && call.Allows(S3Action.GetObjectRetention))
        {
            call.Response.Header(ModeHeader, NameOf(locked.Mode));
            call.Response.Header(UntilHeader, IsoTime.Format(locked.RetainUntil));
        }

        if (locked.LegalHold != LegalHold.None && call.Allows(S3Action.GetObjectLegalHold))
        {
            call.Response.Header(HoldHeader, NameOf(locked.LegalHold));
        }
    }

    public static void RequireObjectLock(ApiCall call)
    {
        if (!call.Bucket.HasObjectLock) { throw ApiErrors.Of(IndexStatus.NoObjectLock); }
    }

    /// <summary>Reads a mode and a date, which must be given both or not at all.</summary>
    public static ObjectLock ParseRetention(string? mode, string? until, DateTimeOffset now, S3Error error)
    {
        if (mode is null && until is null) { return default; }
        RetentionMode parsed = ParseMode(mode, error);
        long date = IsoTime.Parse(until ?? "")
            ?? throw new S3Exception(error, "A retention needs a retain-until date in ISO 8601.");
        return date > now.ToUnixTimeMilliseconds()
            ? new(parsed, date, LegalHold.None)
            : throw ApiErrors.InvalidArgument("The retain until date must be in the future!")
                .WithArgument(error == S3Error.MalformedXML ? "RetainUntilDate" : UntilHeader, InPacificTime(date));
    }

    public static RetentionMode ParseMode(string? text, S3Error error) => text switch
    {
        "GOVERNANCE" => RetentionMode.Governance,
        "COMPLIANCE" => RetentionMode.Compliance,
        _ when error == S3Error.InvalidArgument =>
            throw ApiErrors.InvalidArgument("Unknown wormMode directive.").WithArgument(ModeHeader, text),
        _ => throw new S3Exception(error, "A retention needs the mode GOVERNANCE or COMPLIANCE."),
    };

    public static LegalHold ParseHold(string? text, S3Error error) => text switch
    {
        "ON" => LegalHold.On,
        "OFF" => LegalHold.Off,
        _ => throw new S3Exception(error, "A legal hold needs the status ON or OFF."),
    };

    public static string NameOf(RetentionMode mode) => mode == RetentionMode.Governance ? "GOVERNANCE" : "COMPLIANCE";

    public static string NameOf(LegalHold hold) => hold == LegalHold.On ? "ON" : "OFF";

    // Amazon's errors show a date in this zone. Summer time lasts from the second Sunday of March to the first Sunday
    // of November.
    private static string InPacificTime(long unixMilliseconds)
    {
        DateTime time = DateTime.UnixEpoch.AddMilliseconds(Math.Max(0, unixMilliseconds)).AddHours(-8);
        bool isSummer = time >= SundayFrom(3, 8).AddHours(2) && time < SundayFrom(11, 1).AddHours(1);
        return time.AddHours(isSummer ? 1 : 0)
            .ToString($"ddd MMM dd HH:mm:ss '{(isSummer ? "PDT" : "PST")}' yyyy", CultureInfo.InvariantCulture);

        DateTime SundayFrom(int month, int day)
        {
            var first = new DateTime(time.Year, month, day, 0, 0, 0, DateTimeKind.Unspecified);
            return first.AddDays((7 - (int)first.DayOfWeek) % 7);
        }
    }
}
