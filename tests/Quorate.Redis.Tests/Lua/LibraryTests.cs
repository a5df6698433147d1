using Xunit;

namespace Quorate.Redis.Tests.Lua;

/// <summary>The libraries of Lua itself.</summary>
public sealed class LibraryTests
{
    [Fact]
    public void Libraries_answer_as_in_redis() => Snippets.Check("""
        return {('hello world'):find('wor'),('hello'):find('l'),('hello'):find('xyz'),('hello'):find(''),('hello'):find('',10),('a.b'):find('.',1,true),('a.b'):find('%.')}
          => [:7, :3]
        return {('hello world'):match('^(%w+)'),('key=val'):match('(%w+)=(%w+)'),('  trim  '):match('^%s*(.-)%s*$'),('2024-01-02'):match('(%d+)-(%d+)-(%d+)')}
          => ['hello', 'key', 'trim', '2024', '01', '02']
        return {('hello'):gsub('l','L'),('hello'):gsub('l','L',1),('abc'):gsub('','-'),('abc'):gsub('%w','%0%0'),('hello world'):gsub('o',{o='0'}),('hello'):gsub('.',function(c) if c=='l' then return 'L' end end)}
          => ['heLLo', 'heLlo', '-a-b-c-', 'aabbcc', 'hell0 w0rld', 'heLLo', :5]
        return {('THE (quick) fox'):find('%((%a+)%)'),('f(a(b)c)d'):match('%b()'),('THE (quick) fox'):gsub('%f[%a]%a+',string.lower)}
          => [:5, '(a(b)c)', 'the (quick) fox', :3]
        local t={} for k,v in ('a=1, b=2'):gmatch('(%w+)=(%w+)') do t[#t+1]=k..v end return t
          => ['a1', 'b2']
        local t={} for w in ('one two'):gmatch('%a+') do t[#t+1]=w end return t
          => ['one', 'two']
        local t={} for w in ('abc'):gmatch('') do t[#t+1]='x' end return t
          => ['x', 'x', 'x', 'x']
        local t={} for w in ('abc'):gmatch('()') do t[#t+1]=w end return t
          => [:1, :2, :3, :4]
        return {('x'):rep(3),('x'):rep(0),('x'):rep(-1),('ab'):rep(3),(''):rep(100)}
          => ['xxx', '', '', 'ababab', '']
        return {('hello'):sub(2,3),('hello'):sub(-3),('hello'):sub(2),('hello'):sub(0),('hello'):sub(10),('hello'):sub(-100,2),('hello'):sub(3,2),('hello'):sub(2,-2),('hello'):sub(-2,-3)}
          => ['el', 'llo', 'ello', 'hello', '', 'he', '', 'ell', '']
        return {string.format('%d %i %u %c %x %X %o',1,2,3,65,255,255,8),string.format('%5d|%-5d|%05d|%+d|% d',42,42,42,42,42),string.format('%.3d|%5.3d|%-8.3d|',5,5,5)}
          => ['1 2 3 A ff FF 10', '   42|42   |00042|+42| 42', '005|  005|005     |']
        return {string.format('%e %E %f %g %G',1.5,1.5,1.5,1.5,1.5),string.format('%.2f %10.3f %-10.1f| %+.1f %05.1f',3.14159,3.14159,3.14159,3.14159,3.14159)}
          => ['1.500000e+00 1.500000E+00 1.500000 1.5 1.5', '3.14      3.142 3.1       | +3.1 003.1']
        return {string.format('%g %g %g %g %g %g',100000,1000000,1e20,0.0001,0.00001,123456789),string.format('%#x %#o %#.3g %#g',255,8,1,1),string.format('%.0f %.0f %.0f %.0f',0.5,1.5,2.5,3.5)}
          => ['100000 1e+06 1e+20 0.0001 1e-05 1.23457e+08', '0xff 010 1.00 1.00000', '0 2 2 4']
        return {string.format('%s %10s %-10s| %.2s','a','b','c','defg'),string.format('%s',12),string.format('%q','a"b\\c\nd\0e\r'),string.format('%%'),string.format('%5%')}
          => error ERR user_script:1: bad argument #2 to 'format' (no value) | @user_script:1
        return {string.format('%s',nil)}
          => error ERR user_script:1: bad argument #2 to 'format' (string expected, got nil) | @user_script:1
        return {string.format('%s',{})}
          => error ERR user_script:1: bad argument #2 to 'format' (string expected, got table) | @user_script:1
        return {string.format('%s',true)}
          => error ERR user_script:1: bad argument #2 to 'format' (string expected, got boolean) | @user_script:1
        return {string.format('%d',3.7),string.format('%d',-3.7),string.format('%d','10'),string.format('%x',-1),string.format('%d',2^53),string.format('%d',1e300),string.format('%d',-1e300),string.format('%u',-1),string.format('%x',2^63),string.format('%x',2^64)}
          => ['3', '-3', '10', 'ffffffffffffffff', '9007199254740992', '-9223372036854775808', '-9223372036854775808', '18446744073709551615', '8000000000000000', '0']
        return {string.format('%.14g',0.1),string.format('%.17g',0.1),string.format('%.20f',0.1),string.format('%.99f',0.1),string.format('%.3e',123456),string.format('%.0e',15000),string.format('%.20g',1e-310)}
          => ['0.1', '0.10000000000000001', '0.10000000000000000555', '0.100000000000000005551115123125782702118158340454101562500000000000000000000000000000000000000000000', '1.235e+05', '2e+04', '9.9999999999999694493e-311']
        return string.format('%123d',1)
          => error ERR user_script:1: invalid format (width or precision too long) | @user_script:1
        return string.format('%.123d',1)
          => error ERR user_script:1: invalid format (width or precision too long) | @user_script:1
        return string.format('%+-+-+-d',1)
          => error ERR user_script:1: invalid format (repeated flags) | @user_script:1
        return string.format('%')
          => error ERR user_script:1: bad argument #2 to 'format' (no value) | @user_script:1
        return string.format('%5')
          => error ERR user_script:1: bad argument #2 to 'format' (no value) | @user_script:1
        return string.format('%ll',1)
          => error ERR user_script:1: invalid option '%l' to 'format' | @user_script:1
        return string.format('%s','a\0b')
          => 'a'
        return string.format('%200s','x')
          => error ERR user_script:1: invalid format (width or precision too long) | @user_script:1
        return ('x'):find('[')
          => error ERR user_script:1: malformed pattern (missing ']') | @user_script:1
        return ('x'):find('%')
          => error ERR user_script:1: malformed pattern (ends with '%') | @user_script:1
        return ('x'):find('(')
          => error ERR user_script:1: unfinished capture | @user_script:1
        return ('x'):find(')')
          => nil
        return ('x'):find('(x')
          => error ERR user_script:1: unfinished capture | @user_script:1
        return ('x'):find('%1')
          => error ERR user_script:1: invalid capture index | @user_script:1
        return ('xx'):find('(x)%1')
          => :1
        return ('x'):gsub('x','%1')
          => 'x'
        return ('x'):gsub('x','%2')
          => error ERR user_script:1: invalid capture index | @user_script:1
        return ('x'):gsub('x')
          => error ERR user_script:1: bad argument #2 to 'gsub' (string/function/table expected) | @user_script:1
        return ('x'):gsub('x',true)
          => error ERR user_script:1: bad argument #2 to 'gsub' (string/function/table expected) | @user_script:1
        return ('x'):gsub('x',function() return {} end)
          => error ERR user_script:1: invalid replacement value (a table) | @user_script:1
        return ('x'):find('[a')
          => error ERR user_script:1: malformed pattern (missing ']') | @user_script:1
        return ('x'):find('[]')
          => error ERR user_script:1: malformed pattern (missing ']') | @user_script:1
        return {('x]'):find('[]]')}
          => [:2, :2]
        return {('a-b'):find('[a%-]'),('a-b'):find('[a-]+'),('x^'):find('[%^x]+'),('x^'):find('[x^]+'),('b'):find('[^a]')}
          => [:1, :1, :1, :1, :1, :1]
        return ('x'):find('%f')
          => error ERR user_script:1: missing '[' after '%f' in pattern | @user_script:1
        return ('x'):find('%b')
          => error ERR user_script:1: unbalanced pattern | @user_script:1
        return ('x'):find('%bx')
          => error ERR user_script:1: unbalanced pattern | @user_script:1
        return {('a\0b'):find('%z'),('a\0b'):find('\0'),('a\0b'):find('b'),#('a\0b'):gsub('%z','')}
          => [:2, :2, :3, :2]
        return {('aXb'):find('%u'),('a1'):find('%d'),('a b'):find('%s'),('a_b'):find('%p'),('\1'):find('%c'),('ag'):find('%X'),('ag'):find('%x')}
          => [:2, :2, :2, :2, :1, :2, :1, :1]
        return {('abc123'):match('%a+%d*'),('aaa'):match('a-'),('aaa'):match('a-$'),('aaa'):match('^a?'),('<b>x</b>'):match('<b>(.-)</b>')}
          => ['abc123', '', 'aaa', 'a', 'x']
        return {table.concat({1,2,3}),table.concat({1,2,3},', '),table.concat({},','),table.concat({1,2,3},',',2),table.concat({1,2,3},',',2,3),table.concat({'a',1.5,'b'})}
          => ['123', '1, 2, 3', '', '2,3', '2,3', 'a1.5b']
        local t={1,2,3} table.insert(t,4) table.insert(t,1,0) table.insert(t,3,9) return t
          => [:0, :1, :9, :2, :3, :4]
        local t={1,2,3} table.insert(t,10,5) return {t[10],#t,t[4]}
          => [:5, :3]
        local t={1,2,3} table.insert(t,0,5) return {t[0],t[1],t[2],t[3],t[4],#t}
          => [:5]
        local t={1,2,3} return {table.remove(t),table.remove(t,1),t[1],#t,table.remove(t,5) or 'none',table.remove({}) or 'none'}
          => [:3, :1, :2, :1, 'none', 'none']
        table.insert({1},2,3,4)
          => error ERR user_script:1: wrong number of arguments to 'insert' | @user_script:1
        table.insert({1})
          => error ERR user_script:1: wrong number of arguments to 'insert' | @user_script:1
        return {table.getn({1,2}),table.maxn({1,2,[10]=3}),table.maxn({}),table.maxn({[1.5]=1})}
          => [:2, :10, :0, :1]
        table.setn({},1)
          => error ERR user_script:1: 'setn' is obsolete | @user_script:1
        return table.foreach({1,2,3},function(k,v) if v==2 then return k end end)
          => :2
        local t={} table.foreachi({5,6},function(k,v) t[#t+1]=k t[#t+1]=v end) return t
          => [:1, :5, :2, :6]
        local t={5,2,8,1} table.sort(t) return t
          => [:1, :2, :5, :8]
        local t={5,2,8,1} table.sort(t,function(a,b) return a>b end) return t
          => [:8, :5, :2, :1]
        local t={'b','a','C'} table.sort(t) return t
          => ['C', 'a', 'b']
        local t={3,'a'} table.sort(t)
          => error ERR attempt to compare string with number | @user_script:1
        local t={} for i=1,50 do t[i]=(i*37)%11 end table.sort(t,function() return true end) return t
          => error ERR user_script:1: invalid order function for sorting | @user_script:1
        local t={} for i=1,100 do t[i]={k=(i*37)%5,i=i} end table.sort(t,function(a,b) return a.k<b.k end) local r={} for i=1,100 do r[i]=t[i].i end return table.concat(r,' ')
          => '100 45 55 60 40 30 35 25 65 75 95 70 90 80 85 20 50 5 10 15 53 33 78 18 13 38 73 68 63 43 58 28 48 93 98 83 23 3 88 8 61 56 76 71 91 96 66 86 6 81 51 1 26 41 11 36 21 46 16 31 79 14 29 84 99 89 19 4 94 24 74 34 59 44 69 9 64 49 54 39 17 22 47 57 92 97 2 62 27 72 77 52 7 87 32 67 12 42 82 37'
        local t={3,2,1} table.sort(t,5)
          => error ERR user_script:1: bad argument #2 to 'sort' (function expected, got number) | @user_script:1
        return {math.floor(1.5),math.floor(-1.5),math.ceil(1.2),tostring(math.ceil(-0.5)),math.abs(-3),math.max(1,5,3),math.min(4,2,8),math.fmod(7,3),math.fmod(-7,3),tostring(math.fmod(1,0)),math.mod(7,4)}
          => [:1, :-2, :2, '-0', :3, :5, :2, :1, :-1, '-nan', :3]
        return {tostring(math.pi),tostring(math.huge),tostring(math.sqrt(2)),tostring(math.sqrt(-1)),tostring(math.deg(math.pi)),tostring(math.rad(180))}
          => ['3.1415926535898', 'inf', '1.4142135623731', '-nan', '180', '3.1415926535898']
        local a,b=math.modf(3.7) local c,d=math.modf(-3.7) local e,f=math.modf(1/0) local g,h=math.frexp(10) return {tostring(a),tostring(b),tostring(c),tostring(d),tostring(e),tostring(f),tostring(g),tostring(h),tostring(math.ldexp(0.5,4))}
          => ['3', '0.7', '-3', '-0.7', 'inf', '0', '0.625', '4', '8']
        return math.max()
          => error ERR user_script:1: bad argument #1 to 'max' (number expected, got no value) | @user_script:1
        return math.random(1,2,3)
          => error ERR user_script:1: wrong number of arguments | @user_script:1
        return {tostring(tostring(nil)),tostring(true),type(nil),type({}),type(print==nil)}
          => error ERR user_script:1: Script attempted to access nonexistent global variable 'print' | @user_script:1
        return type()
          => error ERR user_script:1: bad argument #1 to 'type' (value expected) | @user_script:1
        return {rawequal('a','a'),rawequal({}, {}),rawget({5},1),rawset({},1,2)[1],rawlen}
          => error ERR user_script:1: Script attempted to access nonexistent global variable 'rawlen' | @user_script:1
        return next({})
          => nil
        return next({},1)
          => error ERR invalid key to 'next' | @user_script:1
        return {next({5})}
          => [:1, :5]
        local t=setmetatable({},{__tostring=function() return 'X' end}) return tostring(t)
          => 'X'
        local t=setmetatable({},{__tostring=function() return 5 end}) return tostring(t)
          => :5
        local t=setmetatable({},{__tostring=function() return {} end}) return tostring(t)
          => []
        local t=setmetatable({},{__metatable='no'}) return {getmetatable(t),pcall(setmetatable,t,{})}
          => ['no', nil, 'cannot change a protected metatable']
        local m={__add=function(a,b) return 'add' end,__concat=function(a,b) return 'cat' end,__eq=function() return true end,__lt=function() return true end,__le=function() return false end,__unm=function() return 'neg' end,__len=function() return 5 end,__call=function(self,a) return a end} local a,b=setmetatable({},m),setmetatable({},m) return {a+1,1+a,a..'x','x'..a,a==b,a<b,a<=b,-a,#a,a(7)}
          => ['add', 'add', 'cat', 'cat', :1, :1, nil, 'neg', :0, :7]
        local t=setmetatable({},{__index=function(t,k) return k..'!' end}) return {t.a,t[1],rawget(t,'a')}
          => ['a!', '1!']
        local log={} local t=setmetatable({},{__newindex=function(t,k,v) rawset(t,k,v*2) end}) t.a=5 return t.a
          => :10
        local t=setmetatable({},{__lt=function(a,b) return true end}) return {t<1}
          => error ERR user_script:1: attempt to compare table with number | @user_script:1
        return {assert(1,2,3)}
          => [:1, :2, :3]
        assert(false)
          => error ERR user_script:1: assertion failed! | @user_script:1
        assert(nil,'msg')
          => error ERR user_script:1: msg | @user_script:1
        assert(false,{})
          => error ERR user_script:1: bad argument #2 to 'assert' (string expected, got table) | @user_script:1
        return {assert(false,{err='X'})}
          => error ERR user_script:1: bad argument #2 to 'assert' (string expected, got table) | @user_script:1
        return {pcall(assert,false,'m')}
          => [nil, 'm']
        return {collectgarbage(),collectgarbage('step')}
          => [:0, nil]
        collectgarbage('x')
          => error ERR user_script:1: bad argument #1 to 'collectgarbage' (invalid option 'x') | @user_script:1
        return {load(function() return nil end)}
          => [nil]
        local n=0 local f=load(function() n=n+1 return ({'return ','1','+2'})[n] end) return f()
          => :3
        return load(5)
          => error ERR user_script:1: bad argument #1 to 'load' (function expected, got number) | @user_script:1
        local co=coroutine.create(function(a,b) local c=coroutine.yield(a+b) local d,e=coroutine.yield(c*2) return d+e end) local r={} for _,a in ipairs{{1,2},{10},{3,4},{1}} do local x,y=coroutine.resume(co,unpack(a)) r[#r+1]=tostring(x) r[#r+1]=tostring(y) end r[#r+1]=coroutine.status(co) return r
          => ['true', '3', 'true', '20', 'true', '7', 'false', 'cannot resume dead coroutine', 'dead']
        local f=coroutine.wrap(function() for i=1,3 do coroutine.yield(i) end end) return {f(),f(),f(),f()}
          => [:1, :2, :3]
        local f=coroutine.wrap(function() return 1 end) f() return f()
          => error ERR user_script:1: cannot resume dead coroutine | @user_script:1
        local function gen(n) return coroutine.wrap(function() for i=1,n do coroutine.yield(i) end end) end local s=0 for i in gen(10) do s=s+i end return s
          => :55
        return coroutine.resume(5)
          => error ERR user_script:1: bad argument #1 to 'resume' (coroutine expected) | @user_script:1
        local co co=coroutine.create(function() return coroutine.status(co) end) return {coroutine.status(co),coroutine.resume(co)}
          => ['suspended', :1, 'running']
        return {coroutine.wrap(function() return coroutine.running()~=nil end)()}
          => [:1]
        """);
}
