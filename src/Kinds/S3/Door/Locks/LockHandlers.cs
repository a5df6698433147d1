using Quorate.S3.Door.Api;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Locks;

/// <summary>The operations of object lock. They only translate: the index enforces locks at the commit.</summary>
internal static class LockHandlers
{
    private const string Configuration = "ObjectLockConfiguration";

    /// <summary>Serves GetObjectLockConfiguration.</summary>
    public static ValueTask GetConfigurationAsync(ApiCall call)
    {
        if (!call.Bucket.HasObjectLock) { throw new S3Exception(S3Error.ObjectLockConfigurationNotFoundError); }
        XmlOutput xml = new XmlOutput(Configuration).Add("ObjectLockEnabled", "Enabled");
        if (call.Bucket.DefaultRetention is { Mode: not RetentionMode.None } rule)
        {
            (string unit, int count) = rule.Years > 0 ? ("Years", rule.Years) : ("Days", rule.Days);
            xml.Open("Rule").Open("DefaultRetention").Add("Mode", LockHeaders.NameOf(rule.Mode)).Add(unit, count);
        }

        return call.SendAsync(xml);
    }

    /// <summary>Serves PutObjectLockConfiguration.</summary>
    public static async ValueTask PutConfigurationAsync(ApiCall call)
    {
        DefaultRetention rule = ReadConfiguration(await call.TryReadXmlAsync(Configuration).ConfigureAwait(false)
            ?? throw new S3Exception(S3Error.MissingRequestBodyError));
        await call.CommitAndSendAsync(200, () => new SetObjectLock(call.Bucket.Ref, rule)).ConfigureAwait(false);
    }

    /// <summary>Serves GetObjectRetention.</summary>
    public static ValueTask GetRetentionAsync(ApiCall call)
    {
        ObjectLock locked = FindLock(call);
        if (locked.Mode == RetentionMode.None) { throw new S3Exception(S3Error.NoSuchObjectLockConfiguration); }
        return call.SendAsync(new XmlOutput("Retention")
            .Add("Mode", LockHeaders.NameOf(locked.Mode)).AddTime("RetainUntilDate", locked.RetainUntil));
    }

    /// <summary>Serves PutObjectRetention. An empty Retention element removes the retention.</summary>
    public static async ValueTask PutRetentionAsync(ApiCall call)
    {
        XmlInput xml = (await call.ReadXmlAsync("Retention").ConfigureAwait(false)).Only("Mode", "RetainUntilDate");
        ObjectLock asked = LockHeaders.ParseRetention(
            xml.Value("Mode"), xml.Value("RetainUntilDate"), call.Exchange.Now, S3Error.MalformedXML);
        await call.CommitAndSendAsync(200, () => new SetRetention(
            Permit(call, S3Action.PutObjectRetention, asked), call.Key, call.Version, asked.Mode, asked.RetainUntil,
            call.BypassesGovernance)).ConfigureAwait(false);
    }

    /// <summary>Serves GetObjectLegalHold.</summary>
    public static ValueTask GetLegalHoldAsync(ApiCall call) => FindLock(call).LegalHold switch
    {
        LegalHold.None => throw new S3Exception(S3Error.NoSuchObjectLockConfiguration),
        var hold => call.SendAsync(new XmlOutput("LegalHold").Add("Status", LockHeaders.NameOf(hold))),
    };

    /// <summary>Serves PutObjectLegalHold.</summary>
    public static async ValueTask PutLegalHoldAsync(ApiCall call)
    {
        XmlInput xml = await call.ReadXmlAsync("LegalHold").ConfigureAwait(false);
        LegalHold hold = LockHeaders.ParseHold(xml.Value("Status"), S3Error.MalformedXML);
        await call.CommitAndSendAsync(200, () => new SetLegalHold(
            Permit(call, S3Action.PutObjectLegalHold, new(RetentionMode.None, 0, hold)), call.Key, call.Version,
            hold == LegalHold.On)).ConfigureAwait(false);
    }

    // A policy can ask about the lock, which is in the body.
    private static BucketRef Permit(ApiCall call, S3Action action, ObjectLock asked)
    {
        call.Require(action, asked);
        LockHeaders.RequireObjectLock(call);
        return call.Bucket.Ref;
    }

    private static ObjectLock FindLock(ApiCall call)
    {
        LockHeaders.RequireObjectLock(call);
        return call.FindObject().Lock;
    }

    /// <summary>Reads the document of PutObjectLockConfiguration.</summary>
    public static DefaultRetention ReadConfiguration(XmlInput root)
    {
        if (root.Only("ObjectLockEnabled", "Rule").Value("ObjectLockEnabled") != "Enabled")
        {
            throw XmlInput.Malformed("ObjectLockEnabled must be Enabled.");
        }

        if (root.Child("Rule")?.Only("DefaultRetention") is not { } rule) { return default; }
        XmlInput xml = rule.Child("DefaultRetention") ?? throw XmlInput.Malformed("A Rule needs a DefaultRetention.");
        if (xml.Child("DefaultEventHold") is not null) { throw ApiErrors.NotImplemented("event holds"); }
        xml.Only("Mode", "Days", "Years");
        RetentionMode mode = LockHeaders.ParseMode(xml.Value("Mode"), S3Error.MalformedXML);
        return (xml.Number("Days"), xml.Number("Years")) switch
        {
            (long days and > 0 and <= DefaultRetention.MaxDays, null) => new(mode, (int)days, 0),
            (null, long years and > 0 and <= DefaultRetention.MaxYears) => new(mode, 0, (int)years),
            (null, null) or (not null, not null) => throw XmlInput.Malformed("A retention needs either Days or Years."),
            _ => throw new S3Exception(
                S3Error.InvalidRetentionPeriod, $"The period must be from 1 day to {DefaultRetention.MaxYears} years."),
        };
    }
}
